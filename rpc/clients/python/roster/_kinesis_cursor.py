"""The cursors of the Kinesis reader. The reader in Go shares their format.

A cursor names the last record that is processed: `495` is the whole of a record of Kinesis, and
`495:7` is the eighth record in that aggregate. With the prefix `at:`, it names the next record.
"""

import dataclasses
import re

from ._errors import RosterError

FORMAT = "[at:]SEQUENCE_NUMBER[:SUB_SEQUENCE_NUMBER]"
PATTERN = re.compile("(at:)?([0-9]+)(?::([0-9]{1,9}))?")


@dataclasses.dataclass(frozen=True)
class Cursor:
    sequence_number: str
    next_index: int | None
    """The first sub-sequence number that is still to be processed, or None if there is none."""


def parse(text: str) -> Cursor:
    match = PATTERN.fullmatch(text)
    if match is None:
        raise RosterError(f"the cursor {text!r} is not of the form {FORMAT}; seek the shard")
    is_inclusive, sequence_number, index = match.groups()
    if is_inclusive:
        return Cursor(sequence_number, int(index or 0))
    if index is None:
        return Cursor(sequence_number, None)
    return Cursor(sequence_number, int(index) + 1)


def after(sequence_number: str, index: int, record_count: int) -> str:
    """Returns the cursor to save after one of the records that share a sequence number."""
    if index == record_count - 1:
        # The next owner then need not fetch the aggregate, nor be able to unpack it.
        return sequence_number
    return f"{sequence_number}:{index}"
