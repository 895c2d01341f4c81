"""Follows install.md and then security.md as printed, in one shell, and tries each cell of the
table of roles in acls.md.

The three machines are three addresses of this one, each with folders of its own.
"""

import re
import shlex
import shutil
import uuid

from tests.compatibility.clients import clients
from tests.compatibility.clients.readme import alone, examples
from tests.harness import pages, timing

GROUPS_TOOL = "org.apache.kafka.tools.consumer.group.ConsumerGroupCommand"
SCRIPT = """
export no_proxy='*' PATH={programs}:$PATH
printf '127.0.0.1%s roster-%s roster\\n' 1 1 2 2 3 3 >hosts
mount --bind hosts /etc/hosts
kafka-consumer-groups.sh() {{ {groups_tool} "$@"; }}
start() {{
    sed -i -E "s#/(etc|var/lib|var/log)/roster#$PWD/node-$1#; s#^data.dir=.*#&/data#;
               s#(=|//):#\\1roster-$1:#" node-$1/roster.properties
    printf '%s\\n' peer.listen=127.0.0.1$1 raft.election.timeout.ms={election_ms} \\
        >>node-$1/roster.properties
    {node} 2>node-$1/log &
}}
responds() {{ # USER REGEX METHOD PORT/PATH BODY
    status=$(curl -s --cacert ca.pem -u "$1:$(cat $1.password)" -X $3 \\
             ${{5:+--json "$5"}} -o response -w '%{{http_code}}' https://roster-1:$4)
    [[ $status =~ $2 ]] || {{ echo "$*: $status $(cat response)"; exit 1; }}
}}
{files}
start 1; start 2; start 3
for i in 1 2 3; do
    sees 200 curl -s -w '%{{http_code}}' --cacert ca.pem https://roster-$i:9094/readyz
done
{admin}
{worker}
{users}
sees 'jobs +11 +1 ' rosterctl group describe crawl-news
{{ {curl} }} >owners
grep '"jobs/11"' owners
{librdkafka}
sees 'crawl-shops.*Stable' rosterctl group list
{{ {java} }} >listed
test "$(sort listed | xargs)" = 'crawl-news crawl-shops'
if {denied} then exit 1; fi
audit() {{ {audit} }}
sees {line} audit
rosterctl topic create other
{roles}
if grep -aE 'ERROR|not_secured|WARN certificate' node-*/log; then exit 1; fi
"""
# test_packages.py installs the packages, and starts the service.
INSTALL_BLOCKS = {
    "files": "rosterctl cluster init",
    "node": "rosterd ",
    "admin": ". ./admin.env",
    "worker": "rosterctl user add",
}
CLIENT_BLOCKS = {
    "users": "rosterctl user add",
    "curl": "curl",
    "librdkafka": "cat > librdkafka",
    "denied": "ROSTER_USER=crawler ROSTER_PASSWORD_FILE=$PWD/crawler.password rosterctl",
    "java": "cat > java",
    "audit": "jq",
}

USERS = ("crawler", "prometheus", "ops", "admin")  # in the order of the table's columns
OWN, OTHERS = {"GROUP": "crawl-more", "TOPIC": "jobs"}, {"GROUP": "others", "TOPIC": "other"}
ALLOWED, DENIED = "^(2..|400|404|409|422)$", "^403$"  # rules are asked first
# The requests for each row of the table, by the row's first words.
REQUESTS = {
    "join": [
        ("PUT", "9095/v1/groups/GROUP/members/UUID", '{"version": 0, "topics": ["TOPIC"]}'),
    ],
    "drain": [
        ("POST", "9094/v1/groups/GROUP/drain", '{"member": "none"}'),
        ("POST", "9094/v1/groups/GROUP/remove-member", '{"member": "none"}'),
    ],
    "pause,": [
        ("POST", "9094/v1/groups/GROUP/pause", '{"shards": ["TOPIC/0"]}'),
        ("POST", "9094/v1/groups/GROUP/resume", '{"all": true}'),
        ("POST", "9094/v1/groups/GROUP/undrain", '{"member": "none"}'),
        ("PATCH", "9094/v1/groups/GROUP/settings", '{"max_shards": 100}'),
        ("PUT", "9094/v1/groups/GROUP/start", '{"start_from": "earliest"}'),
    ],
    "see": [("GET", "9094/v1/groups/GROUP/offsets", ""), ("GET", "9094/v1/topics/TOPIC", "")],
    "read": [("GET", "9094/metrics", "")],
    "create": [("POST", "9094/v1/topics", '{"topic": "TOPIC", "partition_count": 1}')],
    "delete": [
        ("DELETE", "9094/v1/topics/TOPIC-none", ""),
        ("DELETE", "9094/v1/topics/TOPIC/shards/none", ""),
        ("PUT", "9094/v1/topics/TOPIC/partitions", '{"partition_count": 1}'),
        ("DELETE", "9094/v1/groups/GROUP-none", ""),
    ],
    "move": [("POST", "9094/v1/cluster/leader", "{}"), ("POST", "9094/v1/cluster/nodes", "{}")],
    "change": [("DELETE", "9094/v1/users/none", ""), ("GET", "9094/v1/backup", "")],
}


def roles(page):
    """Yields a line of shell for each request of each cell."""
    table = re.search(r"^\| may \|.*\n.*\n((?:\|.*\n)+)", page, re.M)[1]
    for row in table.splitlines():
        what, *cells = (cell.strip() for cell in row.split("|")[1:-1])
        for user, cell in zip(USERS, cells, strict=True):
            for names in OWN, OTHERS:
                is_denied = cell == "–" or cell.startswith("its") and names is OTHERS
                for request in REQUESTS[what.split()[0]]:
                    line = shlex.join(
                        ["responds", user, DENIED if is_denied else ALLOWED, *request]
                    )
                    for word, name in {**names, "UUID": str(uuid.uuid4())}.items():
                        line = line.replace(word, name)
                    yield line


def find_blocks(text, beginnings):
    return {name: examples.indented(text, beginning) for name, beginning in beginnings.items()}


def follow(root, binary, rosterctl):
    install = (root / "docs/operations/install.md").read_text()
    security = (root / "docs/operations/security.md").read_text()
    acls = (root / "docs/operations/acls.md").read_text()
    case = security[slice(*pages.sections(security)["Connect clients"])]
    place = examples.PLACE / "security"
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    blocks = find_blocks(install, INSTALL_BLOCKS) | find_blocks(case, CLIENT_BLOCKS)
    if len(CLIENT_BLOCKS) != case.count("\n\n    "):
        raise examples.ExampleError("security.md has commands that this test does not run")
    blocks["node"] = examples.replaced(blocks["node"], {"/etc/roster": "node-$1"}).strip()
    blocks["audit"] = examples.replaced(blocks["audit"], {"/var/log/roster": "node-*"})
    line = examples.replaced(
        re.escape(examples.fenced(case, "json", "crawler")), {r"10\\\.0\\\.0\\\.7": "127[.0-9]+"}
    )
    alone.run(
        "docs/operations/security.md",
        place,
        SCRIPT.format(
            **blocks,
            programs=f"{binary.parent}:{rosterctl.parent}",
            election_ms=timing.ELECTION_MS,
            groups_tool=shlex.join([*clients.KAFKA_TOOLS.command, GROUPS_TOOL]),
            line=shlex.quote(line),
            roles="\n".join(roles(acls)),
        ),
    )
