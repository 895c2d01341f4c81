"""Checks that rosterctl prints only through terminal.h, and that suggested commands quote names."""

import re

# The files of rosterctl that may write by themselves, and with which functions.
WRITERS = {
    "server/ctl/cli/terminal.c": {"printf", "fprintf", "fputs", "putchar", "fwrite"},
    "server/ctl/cli/interrupt.c": {"write"},  # a constant, when stdio may be blocked
    "server/ctl/commands/cluster_files.c": {"dprintf"},  # to files
    "server/ctl/work/output.c": {"write"},  # relays the output of the user's own command
}
WRITE = re.compile(
    r"\b(v?[fd]?printf|(?:f?puts|f?putc|putchar|fwrite)(?:_unlocked)?|writev?|perror"
    r"|json_dumpfd?|yaml_emitter_set_output_file)\s*\("
)

STRING = r'"(?:\\.|[^"\\\n])*"'
# Adjacent string literals, and the rest of their statement.
FORMAT = re.compile(rf"((?:{STRING}\s*)+)(?=([^;]*))")
# A command's one or two words and its options, followed by a string conversion.
SUGGESTION = re.compile(r"rosterctl( [a-z-]+){1,2}( --?[a-z-]+( [a-z]+)?)* '?%[.*0-9]*s")


def check(path, text, code):
    """Yields (line, what). [code] has the lines of [text] without comments and strings."""
    if path.startswith("server/ctl/"):
        for number, line in enumerate(code, 1):
            for function in WRITE.findall(line):
                if function not in WRITERS.get(path, ()):
                    yield number, f"calls {function}; use server/ctl/cli/terminal.h, which escapes"
    if path.startswith("server/"):
        for match in FORMAT.finditer(text):
            joined = re.sub(r'"\s+"', "", match[1])
            if SUGGESTION.search(joined) and "shell_" not in match[2]:
                number = text.count("\n", 0, match.start()) + 1
                yield number, "suggests a command with an unquoted name; use rpc/base/shell.h"
