"""DescribeClientQuotas and AlterClientQuotas, version 0, on a wire.Connection.

An entity is {type: name}; the name None stands for the default.
"""

import struct

from tests.harness.wire import array, string

DESCRIBE, ALTER = 48, 49
EXACT, DEFAULT, ANY = range(3)


def alter_body(entries, validate_only=False):
    """[entries]: (entity, {key: value}) pairs. The value None removes the quota."""
    return array(
        array(string(kind) + string(name) for kind, name in entity.items())
        + array(
            string(key) + struct.pack(">d?", value or 0, value is None)
            for key, value in values.items()
        )
        for entity, values in entries
    ) + bytes([validate_only])


def _entity(response):
    return dict(response.array(lambda: (response.string(), response.string())))


def alter(connection, entries, validate_only=False):
    """Returns the error of each entry."""
    response = connection.call(ALTER, 0, alter_body(entries, validate_only))
    response.int32()
    return response.array(lambda: (response.int16(), response.string(), _entity(response))[0])


def describe_body(components=(), strict=False):
    """[components]: (type, match type, name) triples."""
    return array(
        string(kind) + bytes([match]) + string(name) for kind, match, name in components
    ) + bytes([strict])


def describe(connection, components=(), strict=False):
    """Returns the error, or a list of (entity, {key: value})."""
    response = connection.call(DESCRIBE, 0, describe_body(components, strict))

    def value():
        return response.string(), struct.unpack(">d", struct.pack(">q", response.int64()))[0]

    _, error, _ = response.int32(), response.int16(), response.string()
    return error or response.array(lambda: (_entity(response), dict(response.array(value))))
