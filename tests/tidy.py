"""STYLE.md as a test: who includes whom, lengths, words, format, and that core/ is pure. `tests/run tidy` runs it."""
from __future__ import annotations

import re
import signal
import subprocess
import sys
import time
from pathlib import Path

from tests.fuzz import decoders
from tests.model import check as model
from tests.result import Result
from tests.sim import mutants

FILE_LINES_MAX = 600
FUNCTION_LINES_MAX = 70

ROOMS = ("coordinator/base", "coordinator/core", "coordinator/io", "coordinator/probe", "coordinator/node", "coordinator/action",
         "coordinator/daemon", "coordinator/api", "coordinator/ctl", "coordinator/config", "raft", "postgres", "dns", "fencing/lease_guard", "fencing", "deploy", "coordinator")
BELOW = {"coordinator/base", "coordinator/core", "coordinator/io"}
ADAPTERS = {"coordinator/probe", "postgres", "dns", "fencing", "deploy"}
# The rooms that each room may include besides itself.
MAY_INCLUDE: dict[str, set[str]] = {
    "coordinator/base": set(),
    "coordinator/core": {"coordinator/base"},
    "coordinator/io": {"coordinator/base"},
    "raft": BELOW,
    "coordinator/node": BELOW | {"raft"},
    "coordinator/ctl": BELOW | {"coordinator/config", "coordinator/action"},
    "fencing/lease_guard": set(),
    "coordinator/action": BELOW | ADAPTERS | {"raft", "coordinator/node"},
    "coordinator/api": BELOW | ADAPTERS | {"raft", "coordinator/node", "coordinator/action", "coordinator/config"},
    "coordinator/config": BELOW | {"coordinator/action"},
    "coordinator/daemon": set(ROOMS),
    "coordinator": set(ROOMS),
    **{room: BELOW for room in ADAPTERS},
    "fencing": BELOW | {"fencing/lease_guard"},  # for the files that both write into a data directory
}
# The headers of third-party libraries, and the only places that may include them (a room, or files of io by their first word).
LIBRARIES: dict[str, set[str]] = {
    r"raft(/|\.h)": {"raft"},
    r"libpq": {"coordinator/io"},
    r"curl/": {"coordinator/io"},
    r"ares": {"coordinator/io"},
    r"ldns/": {"coordinator/io"},
    r"libfyaml": {"coordinator/io"},
    r"jansson": {"coordinator/io"},
    r"expat": {"coordinator/io"},
    r"llhttp": {"coordinator/io"},
    r"openssl/": {"coordinator/io"},
}
IMPURE = re.compile(r"^(uv|time|stdio|unistd|sys/.*|pthread|locale|math|fcntl|poll|signal|netdb|arpa/.*|netinet/.*|stdlib|errno)(\.h|$)")
# The outside symbols that the release objects of core/ may use, besides those of coord_base.
CORE_MAY_CALL = {"memcpy", "memset", "memcmp", "memmove", "memchr", "strlen", "strnlen", "strcmp", "strncmp", "strchr", "memrchr",
                 "__memcpy_chk", "__memset_chk", "__memmove_chk", "__stack_chk_fail", "_GLOBAL_OFFSET_TABLE_"}
# Strings that are spelled like an action's name and decide nothing about an action, by the file that has them.
NO_ACTION = {
    ("coordinator/action/action_kubernetes.c", "wait"),  # its key, and kubectl's verb
    ("coordinator/action/route53_step.c", "route53"),  # Amazon's name of the service, in a signature
    ("coordinator/config/config.c", "run"),  # a program's key
    ("coordinator/coordd.c", "run"),  # a command
    ("coordinator/ctl/ctl_commands.c", "run"),  # a command
    ("coordinator/core/opinion.h", "http"),  # a kind of look
    ("coordinator/core/policy_fields.c", "http"),  # the example in `coordctl config sample`; a test reads the sample
    ("coordinator/core/policy_fields.c", "notify"),  # a service's key
    ("coordinator/io/http_client.c", "http"),  # the protocol
}
WORDS = re.compile(r"\b(TODO|FIXME|XXX|HACK)\b")
MACHINE_PATHS = re.compile(r"(?<![\w.])/(work|home|root|Users)/\w")
INCLUDE = re.compile(r'^\s*#\s*include\s+(["<])([^">]+)[">]')
FUNCTION_START = re.compile(r"^[A-Za-z_][\w\s*]*\**\w+\(.*")


def sources(source: Path, *suffixes: str) -> list[Path]:
    """The files of the project as git knows them, new ones included."""
    listed = subprocess.run(["git", "-c", "safe.directory=*", "ls-files", "-co", "--exclude-standard"], cwd=source, capture_output=True,
                            text=True, check=False)
    if listed.returncode == 0:
        names = listed.stdout.splitlines()
    else:
        names = [str(path.relative_to(source)) for path in source.rglob("*") if path.is_file() and "build" not in path.parts]
    found = [Path(name) for name in sorted(set(names)) if (source / name).is_file()]
    return [path for path in found if not suffixes or path.suffix in suffixes]


def room_of(path: Path) -> str | None:
    text = path.as_posix()
    return next((room for room in ROOMS if text.startswith(room + "/")), None)


def check_includes(source: Path) -> list[str]:
    wrong = []
    files = sources(source, ".c", ".h")
    known = {path.as_posix() for path in files}
    for path in files:
        room = room_of(path)
        if room is None:
            continue
        for number, line in enumerate((source / path).read_text(encoding="utf-8").splitlines(), 1):
            found = INCLUDE.match(line)
            if found:
                reason = judge_include(path, room, found[1] == '"', found[2], known)
                if reason:
                    wrong.append(f"{path}:{number}: {reason}")
    return wrong


def judge_include(path: Path, room: str, ours: bool, name: str, known: set[str]) -> str | None:
    if ours:
        target = next((found for found in (f"{path.parent.as_posix()}/{name}", name, f"coordinator/{name}") if found in known), None)
        if target is None:  # PostgreSQL's own headers are included with quotes, by its custom
            return None if room == "fencing/lease_guard" else f'"{name}" is no file of ours'
        other = room_of(Path(target))
        if other != room and other is not None and other not in MAY_INCLUDE[room]:
            return f'{room} may not include "{name}" of {other}'
        return None
    for pattern, places in LIBRARIES.items():
        if re.match(pattern, name) and room not in places and room != "fencing/lease_guard":
            return f"<{name}> belongs to {', '.join(sorted(places))}, not to {room}"
    if room == "coordinator/core" and IMPURE.match(name):
        return f"<{name}> has no place in the pure core"
    if name.startswith("uv") and room in ("coordinator/base", "coordinator/core"):
        return f"{room} knows no event loop"
    return None


def check_io_libraries(source: Path) -> list[str]:
    """One foreign library per file of io; libuv may stand beside it."""
    wrong = []
    for path in sources(source, ".c", ".h"):
        if room_of(path) != "coordinator/io":
            continue
        text = (source / path).read_text(encoding="utf-8")
        names = [match[2] for match in map(INCLUDE.match, text.splitlines()) if match and match[1] == "<"]
        used = {pattern for pattern in LIBRARIES for name in names if re.match(pattern, name)}
        if len(used) > 1:
            wrong.append(f"{path}: {len(used)} foreign libraries in one file: {', '.join(sorted(used))}")
    return wrong


def check_file_lengths(source: Path) -> list[str]:
    wrong = []
    for path in sources(source, ".c", ".h", ".py"):
        lines = len((source / path).read_text(encoding="utf-8").splitlines())
        if lines > FILE_LINES_MAX:
            wrong.append(f"{path}: {lines} lines, at most {FILE_LINES_MAX}")
    return wrong


def check_function_lengths(source: Path) -> list[str]:
    """In the project's format a function's body begins with `{` and ends with `}` in the first column."""
    wrong = []
    for path in sources(source, ".c", ".h"):
        start, signature = 0, ""
        lines = (source / path).read_text(encoding="utf-8").splitlines()
        for number, line in enumerate(lines, 1):
            if line == "{":
                start, signature = number, next((text for text in reversed(lines[: number - 1]) if FUNCTION_START.match(text)), "?")
            elif line == "}" and start:
                if number - start + 1 > FUNCTION_LINES_MAX:
                    wrong.append(f"{path}:{start}: {number - start + 1} lines, at most {FUNCTION_LINES_MAX}: {signature}")
                start = 0
    return wrong


def check_words(source: Path) -> list[str]:
    wrong = []
    for path in sources(source):
        if path.suffix in (".png", ".pdf") or path.is_relative_to("tests/fuzz/corpus") or path.as_posix() in ("tests/tidy.py", "docs/style.md"):
            continue
        text = (source / path).read_text(encoding="utf-8", errors="replace")
        for number, line in enumerate(text.splitlines(), 1):
            if WORDS.search(line):
                wrong.append(f"{path}:{number}: {WORDS.search(line)[0]}")
            if MACHINE_PATHS.search(line):
                wrong.append(f"{path}:{number}: a path of one machine: {line.strip()[:80]}")
    return wrong


def check_cuts(source: Path) -> list[str]:
    """A name that a format cuts looks like another name. Precisions up to 20 remain for parts of dates and codes."""
    return [f"{path}:{number}: {found[0]} cuts a text without a mark: use TEXT_SHORT"
            for path in sources(source, ".c") if room_of(path)
            for number, line in enumerate((source / path).read_text(encoding="utf-8").splitlines(), 1)
            for found in re.finditer(r"%\.(\d+)s", line) if int(found[1]) > 20]


def check_action_names(source: Path) -> list[str]:
    """Only the file that defines an action has its name as a string."""
    texts = {path.as_posix(): (source / path).read_text(encoding="utf-8") for path in sources(source, ".c", ".h") if room_of(path)}
    homes = {name: path for path, text in texts.items() for name in re.findall(r"^const struct action action_(\w+) =", text, re.MULTILINE)}
    if not homes:
        return ["no action was found: tests/tidy.py no longer knows how one is defined"]
    return [f'{path}:{number}: "{name}" is an action: ask struct action instead, or list another meaning in NO_ACTION of tests/tidy.py'
            for path, text in texts.items() for number, line in enumerate(text.splitlines(), 1) for name in re.findall(r'"(\w+)\\?"', line)
            if homes.get(name, path) != path and (path, name) not in NO_ACTION]


def check_format(source: Path) -> list[str]:
    files = [str(path) for path in sources(source, ".c", ".h")]
    done = subprocess.run(["clang-format", "--dry-run", "--Werror", *files], cwd=source, capture_output=True, text=True, check=False)
    return [line for line in done.stderr.splitlines() if "error:" in line] or [f"clang-format ended with {done.returncode}"] if done.returncode else []


def check_core_purity(source: Path, build: Path) -> list[str]:
    library = build / "coordinator/core/libcoord_core.a"
    base = build / "coordinator/base/libcoord_base.a"
    asked, own = symbols(library, "--undefined-only"), symbols(library, "--defined-only")
    allowed = CORE_MAY_CALL | own | {name for name in symbols(base, "--defined-only") if not name.startswith("memory_")}
    return [f"core/ calls {name}, which is not on the list" for name in sorted(asked - allowed)]


def symbols(library: Path, which: str) -> set[str]:
    done = subprocess.run(["nm", which, str(library)], capture_output=True, text=True, check=True)
    return {line.split()[-1] for line in done.stdout.splitlines() if re.match(r"^[0-9a-f ]*\s[A-Za-z] \S+$", line)}


def check_core_has_no_state(build: Path) -> list[str]:
    """No writable data in core/: what it knows is passed to it."""
    done = subprocess.run(["objdump", "-t", str(build / "coordinator/core/libcoord_core.a")], capture_output=True, text=True, check=True)
    wrong = []
    for line in done.stdout.splitlines():
        name, _, rest = line.partition("\t")
        section = name.split()[-1] if name.split() else ""
        if re.match(r"(\.t?data|\.t?bss|\*COM\*)", section) and not section.startswith(".data.rel.ro") and rest.split()[-1] != section:
            wrong.append(f"writable data in core/: {rest.split()[-1]} in {section}")
    return wrong


def check_traps(build: Path) -> list[str]:
    """The other tests of C run under the sanitizers, so none of them would miss the flags of the release build."""
    def end_of(case: str) -> int:
        return subprocess.run([str(build / "tests/beyond_array"), case], check=False).returncode
    traps = (-signal.SIGILL, -signal.SIGTRAP)  # which one depends on the processor
    return [f"beyond_array {case} ended with {code}" for case, wanted in (("within", (0,)), ("core", traps), ("last", traps))
            if (code := end_of(case)) not in wanted]


def check_examples(source: Path, build: Path) -> list[str]:
    """Every example file is one that coordctl accepts; alerts.yaml is Prometheus', and has tests of its own."""
    wrong = []
    alone = [[path] for path in sorted(set((source / "examples").glob("*.yaml")) - {source / "examples/alerts.yaml"})]
    together = [sorted(folder.glob("*.yaml")) for folder in sorted((source / "examples").iterdir()) if folder.is_dir()]
    for paths in alone + together:  # a folder's node files list what its services file names
        done = subprocess.run([str(build / "coordinator/coordctl"), "config", "check", *map(str, paths)], capture_output=True, text=True,
                              check=False)
        if done.returncode != 0:
            wrong += [f"{paths[0].name}: {line}" for line in (done.stderr or done.stdout or f"coordctl ended with {done.returncode}").splitlines()]
    return wrong


def check_phrases(source: Path) -> list:
    """No compiler sees whether a phrase is given as many values as its sentence names."""
    core = source / "coordinator/core"
    rows = re.findall(r'X\((PHRASE_\w+), "(\w+)", "(.*)"\)', (core / "sentences.h").read_text())
    names = {name: sentence.count("{") for name, _, sentence in rows}
    words = [word for _, word, _ in rows] + re.findall(r'X\(OBSTACLE_\w+, "(\w+)"', (core / "sentences.h").read_text())
    wrong, unused = [f"the word {word} stands twice" for word in set(words) if words.count(word) > 1], set(names)
    for path in sorted(core.glob("*.c")):
        text = re.sub(r"\.what = (PHRASE_\w+)", r'phrase_of(\1, "")', path.read_text())  # as plan_step_what() says a row of the plan
        for kinds, given in re.findall(r'\b(?:phrase_of|because)\(([^";{]*)((?:"[^"]*"|\s|PRI\w+)+)', text):
            values = 0 if given.strip() == '""' else given.count("\\t") + 1
            for name in set(re.findall(r"PHRASE_\w+", kinds)) & set(names):
                unused.discard(name)
                if names[name] != values:
                    wrong.append(f"{path.name}: {name} is given {values} values, and its sentence names {names[name]}")
    return wrong + [f"{name} is not used" for name in sorted(unused)]


def run(source: Path, build: Path) -> Result:
    checks = {
        "a room includes only what its row names": lambda: check_includes(source),
        "one foreign library per file of io": lambda: check_io_libraries(source),
        f"a file has at most {FILE_LINES_MAX} lines": lambda: check_file_lengths(source),
        f"a function has at most {FUNCTION_LINES_MAX} lines": lambda: check_function_lengths(source),
        "no forgotten words, no path of one machine": lambda: check_words(source),
        "no text is cut without a mark": lambda: check_cuts(source),
        "only its own file names an action": lambda: check_action_names(source),
        "formatted by clang-format": lambda: check_format(source),
        "core calls nothing impure": lambda: check_core_purity(source, build),
        "the examples pass `coordctl config check`": lambda: check_examples(source, build),
        "each phrase is given the values that its sentence names": lambda: check_phrases(source),
        "each reader of bytes has its fuzz program": lambda: decoders.check(source),
        "the model names C functions that exist": model.check_names,
        "the model knows every command": model.check_commands,
        "the mutants fit the sources": mutants.stale,
        "core has no writable data": lambda: check_core_has_no_state(build),
        "an index beyond its array ends the release build": lambda: check_traps(build),
    }
    result = Result()
    for name, check in checks.items():
        started = time.monotonic()
        wrong = check()
        if wrong:
            print(f"FAILED  {name}")
            for line in wrong[:30]:
                print(f"        {line}")
            if len(wrong) > 30:
                print(f"        … {len(wrong) - 30} more")
            result.failed.append(f"tidy: {name}")
        else:
            print(f"ok      {name} ({time.monotonic() - started:.1f} s)")
            result.passed += 1
    sys.stdout.flush()
    return result
