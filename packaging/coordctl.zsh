#compdef coordctl
# Completion of coordctl for zsh: coordctl itself lists the possible words.
compadd -- ${(f)"$(coordctl complete ${words[2,CURRENT-1]} 2>/dev/null)"} || _files
