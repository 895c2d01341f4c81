"""docs/reference/configuration.md is what the program says of itself.

configuration.py ROSTERD DOCUMENT           exits with 1 where they differ
configuration.py ROSTERD DOCUMENT --write   makes the document anew
"""

import pathlib
import subprocess
import sys

HEAD = """# Configuration

In order of precedence, set a key with a flag (`--node.id=1`), an environment variable
(`ROSTER_NODE_ID=1`), or a `key=value` line in the `--config` file. In the file, a trailing
backslash continues the line; other backslashes are literal. `rosterd --check-config` validates the
settings, the addresses and the data directory without starting the node.

A comment needs a line of its own. So a value in the file or the environment is rejected if it
begins with `#` or has one beside a blank, unless it is a [secret](#secret-keys) or PEM. A flag
takes any value.

Words such as `true` and `info` may have any letter case. Like all text files that Roster reads, the
file is UTF-8. It may have a byte order mark, and its lines may end in LF, CRLF or CR.

`listener.name.<name>.<key>` overrides [some keys](#per-listener-keys) for
one listener, including `admin` and `workers`. It cannot be set in the environment.

SIGHUP (`systemctl reload roster`) reloads [some keys](#reloadable-keys). The node logs
`setting_changed` or `setting_needs_restart` for each changed key, and then `reloaded`. If the file
is invalid, it logs `reload_rejected` and changes nothing. Reload all nodes, since any can lead.

The keys of the [gateway](#gateway-experimental) and those for [tuning](#tuning-experimental) are
[experimental](compatibility.md#experimental), so read the changelog before an upgrade if you have
set one. Most clusters need no tuning.

`tests/lint/configuration.py` generates this page from `server/config/config.def`.

"""


def main(rosterd, document, *options):
    wanted = (
        HEAD
        + subprocess.run([rosterd, "--docs"], check=True, capture_output=True, text=True).stdout
    )
    path = pathlib.Path(document)
    if "--write" in options:
        path.write_text(wanted)
        return 0
    if path.exists() and path.read_text() == wanted:
        return 0
    print(f"{document} is not what rosterd --docs says; make it anew with --write")
    return 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
