"""DescribeClientQuotas and AlterClientQuotas, version 0, on a wire.Connection.

An entity is {type: name}; the name None stands for the default.
"""

import struct

from tests.harness.wire import array, string

DESCRIBE, ALTER = 48, 49
EXACT, DEFAULT, ANY = range(3)  # match types


def _encode_change(key, value):
    is_removed = value is None
    return string(key) + struct.pack(">d?", value or 0, is_removed)


def alter_body(entries, validate_only=False):
    """[entries]: (entity, {key: value}) pairs. The value None removes the quota."""
    rows = []
    for entity, values in entries:
        names = [string(kind) + string(name) for kind, name in entity.items()]
        changes = [_encode_change(key, value) for key, value in values.items()]
        rows.append(array(names) + array(changes))
    return array(rows) + bytes([validate_only])


def _read_entity(response):
    return dict(response.array(lambda: (response.string(), response.string())))


def alter(connection, entries, validate_only=False):
    """Returns the error of each entry."""
    response = connection.call(ALTER, 0, alter_body(entries, validate_only))

    def entry_error():
        error, _message = response.int16(), response.string()
        _read_entity(response)
        return error

    response.int32()  # throttle time
    return response.array(entry_error)


def describe_body(components=(), strict=False):
    """[components]: (type, match type, name) triples."""
    rows = [string(kind) + bytes([match]) + string(name) for kind, match, name in components]
    return array(rows) + bytes([strict])


def describe(connection, components=(), strict=False):
    """Returns the error, or a list of (entity, {key: value})."""
    response = connection.call(DESCRIBE, 0, describe_body(components, strict))

    def entry():
        entity = _read_entity(response)
        values = response.array(lambda: (response.string(), response.float64()))
        return entity, dict(values)

    response.int32()  # throttle time
    error, _message = response.int16(), response.string()
    if error:
        return error
    return response.array(entry)
