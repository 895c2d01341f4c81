"""Checks a worker's labels, so that a mistake shows before the worker joins."""

import re
from collections.abc import Iterable, Mapping

from ._topics import name_list

MAX_LABELS = 64
MAX_LABEL_BYTES = 127
MAX_LIST_BYTES = 1024  # with commas between the labels


def label_list(labels: Iterable[str]) -> list[str]:
    if isinstance(labels, Mapping):  # Its values would be lost.
        raise TypeError('labels must be a list of strings, such as ["region=eu"]')
    result = name_list(labels)
    if len(result) > MAX_LABELS or len(",".join(result).encode()) > MAX_LIST_BYTES:
        raise ValueError(
            f"a worker can have at most {MAX_LABELS} labels, of {MAX_LIST_BYTES} bytes in all"
        )
    for label in result:
        has_legal_size = 0 < len(label.encode()) <= MAX_LABEL_BYTES
        if not has_legal_size or re.search(r"[\x00-\x20\x7f,]", label):
            raise ValueError(
                f"the label {label!r} must have 1 to {MAX_LABEL_BYTES} bytes "
                "without a space or a comma"
            )
        if label.startswith("rack="):
            raise ValueError(f"the label {label!r} comes from the option rack; set that instead")
    return result
