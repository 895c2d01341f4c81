"""Reads from the server's sources what it stores: records, snapshot rows and enums."""

import dataclasses
import re

from tests.harness.programs import ROOT

SCHEMA_FILES = [
    f"server/core/state/records/{name}.def" for name in ("records", "snapshot", "rebalances")
]
DEFAULTS = {"NIL": [None], "EMPTY": ["", []]}

# The enums whose numbers are stored.
STORED_ENUMS = (
    "acl_operation",
    "acl_pattern",
    "acl_permission",
    "acl_resource",
    "consumer_state",
    "cutover_stage",
    "group_route_kind",
    "group_start",
    "offset_authority",
    "policy_kind",
    "owner_cause",
    "position_kind",
    "quota_key",
    "quota_type",
    "rebalance_cause",
    "rebalance_progress",
    "rewind_policy",
    "seek_status",
    "shard_phase",
    "shard_state",
    "user_mechanism",
)
# These count the values of an enum, so they grow with it.
ENUM_COUNTS = {
    "CAUSES",
    "CONSUMER_STATES",
    "GROUP_ROUTE_KINDS",
    "GROUP_STARTS",
    "OWNER_CAUSES_END",
    "POLICY_KINDS",
    "POSITION_KINDS",
    "PROGRESSES",
    "QUOTA_KEYS",
    "QUOTA_TYPES",
    "SEEK_STATUSES",
    "SHARD_PHASES",
}


@dataclasses.dataclass
class Field:
    name: str
    type: str  # of the value, or of each item of a list
    is_list: bool
    default: str

    def is_default(self, value):
        if self.default in DEFAULTS:
            return value in DEFAULTS[self.default]
        return value == int(self.default)


@dataclasses.dataclass
class Struct:
    number: int | None = None  # None: it is only a part of records or rows
    version: int | None = None  # the one that is written
    fields: list = dataclasses.field(default_factory=list)


def read_source(path):
    return (ROOT / path).read_text()


def without_comments(text):
    return re.sub(r"/\*.*?\*/", "", text, flags=re.DOTALL)


def structs():
    """Returns {name: Struct}."""
    text = without_comments("".join(read_source(path) for path in SCHEMA_FILES))
    found = {}
    for macro, arguments in re.findall(r"(\w+)\((.*?)\)", text, re.DOTALL):
        columns = [column.strip() for column in arguments.split(",")]
        if macro in ("RECORD", "SNAPSHOT"):
            name, _, number, version = columns
            struct = found[name] = Struct(int(number), int(version))
        elif macro in ("STRUCT", "BODY"):
            struct = found[columns[0]] = Struct()
        elif macro != "END":
            type_name, name, *_, default = columns
            is_list = macro.endswith(("ARRAY", "LIST"))
            struct.fields.append(Field(name, type_name, is_list, default))
    return found


def enums():
    """Returns {name: number} for the values of all stored enums."""
    headers = "".join(path.read_text() for path in (ROOT / "server/core").rglob("*.h"))
    bodies = dict(re.findall(r"enum (\w+) \{([^}]*)\}", without_comments(headers)))
    numbers = {}
    for enum in STORED_ENUMS:
        number = -1
        for name, explicit in re.findall(r"(\w+)(?: = ([^,]+))?", bodies[enum]):
            number = int(explicit) if explicit else number + 1
            if name not in ENUM_COUNTS:
                numbers[name] = number

    settings = read_source("server/core/state/group/group_settings.def")
    for number, name in enumerate(re.findall(r"^SETTING\((\w+)", settings, re.MULTILINE)):
        numbers[f"GROUP_SETTING_{name}"] = number
    return numbers
