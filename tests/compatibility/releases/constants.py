"""Finds the replicated constants in the server's sources (README.md).

A comment with MARK marks each constant of its paragraph, which extends to the nearest empty lines.
The definitions are compared as text. So a constant that another one is made of needs the mark too.
"""

import dataclasses
import re

from tests.compatibility.releases import definitions
from tests.harness.programs import ROOT

MARK = "[replicated]"

# Where constants are looked up.
SOURCES = ("server/core/**/*.[ch]", "raftlog/**/*.[ch]", "rpc/base/*.[ch]", "rpc/kafka/*.[ch]")
# Apply, the hash and the restore, and the code with limits that they call. Each constant that
# these files name must have the mark, be the value of a stored enum, or be listed in LOCAL.
STATE_MACHINE = (
    "server/core/state/**/*.*",
    "server/core/containers/fair_share.c",
    "server/core/containers/hash.[ch]",
    "rpc/kafka/codec_decode.c",
)
SETTINGS = "server/core/state/group/group_settings.def"

# The constants in which the nodes of a cluster may differ, by the reason for it.
LOCAL = {
    "They only affect the layout of memory, or how work is divided.": """
        ALIGN ARENA_RETAINED_BYTES BUILT_ROWS CLEARED_SLOTS FIRST_CAP FIRST_LEAF_CAP
        GROUP_SEARCHED_MAX HASHED_NAMES LEAF_RANGES LIMIT_SCAN_BATCH NEAR_STEPS OFFSETS_FIRST_ROWS
        OFFSETS_PAGE_ROWS OFFSETS_SEARCHED_MAX PAGE_LABELS PIECE RESERVED_MAX
    """,
    "They pack an offset in memory. Snapshots and the hash have the unpacked values.": """
        AUTHORITY_BITS LEN_BITS OFFSETS_PARTITION_MAX OFFSET_EPOCH_BITS OFFSET_EPOCH_MASK
        OFFSET_PACKED_BIT OFFSET_PARTITION_BITS OFFSET_STAMP_BITS OFFSET_VERSION_SHIFT
    """,
    "Apply adds up these sizes, but only the leader acts on the sums, which are not stored.": """
        MEMBER_BYTES MEMBER_CONSUMER_BYTES STATE_SIZE_ACL STATE_SIZE_GROUP STATE_SIZE_LABEL
        STATE_SIZE_LABELS STATE_SIZE_MEMBER STATE_SIZE_NAME STATE_SIZE_OFFSET STATE_SIZE_OWNER
        STATE_SIZE_PARTITION STATE_SIZE_PROTOCOL STATE_SIZE_QUOTA STATE_SIZE_RANGE STATE_SIZE_RULE
        STATE_SIZE_SEEK STATE_SIZE_SEEK_SHARD STATE_SIZE_TEXT STATE_SIZE_TOPIC STATE_SIZE_USER
        STATE_SIZE_REQUIREMENT STATE_SIZE_REQUIREMENTS STATE_SIZE_WORKER
    """,
    "Only the readers and observers of the state depend on them.": """
        CONSUMER_OWNERS_CHANGES_MAX DESCRIBING FAIR_SHARE_OVERCOMMIT PARTS_MAX POSITION_UNSTATED
        LABEL_FORM LABEL_RACK STATE_FILTER_BITS TEXT_BYTES
    """,
    "They are parts of C code rather than values.": """
        BUF_EMPTY LINEAGE_SHARDS PER_FIELD SCHEMA_ROWS SPAN_EMPTY SPAN_NULL TOPIC_HIGHS
    """,
}

STRING_OR_COMMENT = re.compile(r"""'(?:\\.|[^'\\])'|"(?:\\.|[^"\\\n])*"|/\*.*?\*/""", re.DOTALL)
ENUM = re.compile(r"\benum (?:\w+ )?\{[^}]*\}")
ENUMERATOR = re.compile(r"\b([A-Z]\w*) =\s([^,}]+)")
MACRO = re.compile(r"^#define (\w+) +((?:.*\\\n)*.+)", re.MULTILINE)
STATIC_NUMBER = re.compile(r"\bstatic const u?int\w* (\w+) =\s([^;]+);")


@dataclasses.dataclass
class Constant:
    name: str
    value: str  # as it is written
    path: str
    is_marked: bool


def read_files(patterns):
    """Returns {path: text}."""
    paths = sorted(path for pattern in patterns for path in ROOT.glob(pattern))
    return {str(path.relative_to(ROOT)): path.read_text() for path in paths}


def blank_comments(text):
    """Replaces comments with spaces, so that all else keeps its position."""

    def blank(match):
        return " " * len(match[0]) if match[0].startswith("/*") else match[0]

    return STRING_OR_COMMENT.sub(blank, text)


def names_in(text):
    return set(re.findall(r"\w+", STRING_OR_COMMENT.sub(" ", text)))


def paragraph_at(text, position):
    before = text[:position].rpartition("\n\n")[2]
    after = text[position:].partition("\n\n")[0]
    return before + after


def defined_in(path, text):
    """Yields each enumerator with an explicit value, macro without parameters and static number."""
    code = blank_comments(text)
    matches = [*MACRO.finditer(code), *STATIC_NUMBER.finditer(code)]
    for enum in ENUM.finditer(code):
        matches += ENUMERATOR.finditer(code, enum.start(), enum.end())
    for match in matches:
        value = " ".join(match[2].split())
        if value:
            yield Constant(match[1], value, path, MARK in paragraph_at(text, match.start()))


def defined(sources):
    return [constant for path, text in sources.items() for constant in defined_in(path, text)]


def setting_columns():
    """Returns {name: value} for what apply reads in the table of group settings."""
    rows = re.findall(r"^SETTING\((.*)\)", definitions.read_source(SETTINGS), re.MULTILINE)
    values = {}
    for row in rows:
        setting, _, _, _, minimum, maximum, affects_assignment = re.split(r",\s*", row)
        values[f"GROUP_SETTING_{setting}.min"] = minimum
        values[f"GROUP_SETTING_{setting}.max"] = maximum
        values[f"GROUP_SETTING_{setting}.affects_assignment"] = affects_assignment
    return values


def replicated():
    """Returns {name: value} for all that a release pins."""
    values = setting_columns()
    for constant in defined(read_files(SOURCES)):
        if constant.is_marked:
            assert constant.name not in values, f"two replicated constants are {constant.name}"
            values[constant.name] = constant.value
    return dict(sorted(values.items()))


def unmarked(sources, state_machine):
    """Returns the constants without the mark that the state machine or a marked constant names.
    Both arguments are {path: text}."""
    constants = defined(sources)
    used = names_in("\n".join(state_machine.values()))
    for constant in constants:
        if constant.is_marked:
            used |= names_in(constant.value)

    found = []
    for constant in constants:
        is_visible = constant.path.endswith(".h") or constant.path in state_machine
        if is_visible and constant.name in used and not constant.is_marked:
            found.append(constant)
    return found


def local_names():
    return set(" ".join(LOCAL.values()).split())
