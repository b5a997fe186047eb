# Completion of coordctl for bash: coordctl itself lists the possible words.
_coordctl() {
    local words
    words=$(coordctl complete "${COMP_WORDS[@]:1:COMP_CWORD-1}" 2>/dev/null)
    mapfile -t COMPREPLY < <(compgen -W "$words" -- "${COMP_WORDS[COMP_CWORD]}")
}
complete -o default -F _coordctl coordctl
