"""The ACL requests, on a wire.Connection. An ACL is an Acl, and a filter one with None or ANY.

acls.create(connection, [acls.allow("ann", acls.READ, acls.GROUP, "crawl-*")])
"""

import collections

from tests.harness.wire import array, string

DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS = 29, 30, 31
ANY = 1  # in a filter, for each of the four enums below
TOPIC, GROUP, CLUSTER = 2, 3, 4  # resource types
MATCH, LITERAL, PREFIXED = 2, 3, 4  # pattern types
ALL, READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE = 2, 3, 4, 5, 6, 7, 8  # operations
CLUSTER_ACTION, DESCRIBE_CONFIGS, ALTER_CONFIGS = 9, 10, 11
DENY, ALLOW = 2, 3  # permission types

# The setting that makes a node enforce ACLs.
RULES = {"authorizer.class.name": "StandardAuthorizer"}

Acl = collections.namedtuple(
    "Acl",
    "resource name pattern principal host operation permission",
    defaults=(ANY, None, ANY, None, None, ANY, ANY),
)


def allow(user, operation, resource, name="kafka-cluster", host="*"):
    """Returns an Acl. A name that ends with "*" is a prefix, and "*" alone is the wildcard."""
    pattern = LITERAL
    if name != "*" and name.endswith("*"):
        pattern = PREFIXED
        name = name.removesuffix("*")
    return Acl(resource, name, pattern, "User:" + user, host, operation, ALLOW)


def deny(*arguments, **options):
    return allow(*arguments, **options)._replace(permission=DENY)


def encode(acl):
    return (
        bytes([acl.resource])
        + string(acl.name)
        + bytes([acl.pattern])
        + string(acl.principal)
        + string(acl.host)
        + bytes([acl.operation, acl.permission])
    )


def _read_error(response):
    error = response.int16()
    response.string()  # error message
    return error


def _read_resource(response):
    """Returns (resource type, name, pattern type)."""
    return response.int8(), response.string(), response.int8()


def _read_entry(response):
    """Returns (principal, host, operation, permission)."""
    return response.string(), response.string(), response.int8(), response.int8()


def create(connection, acls):
    """Returns the error code of each ACL."""
    response = connection.call(CREATE_ACLS, 1, array(map(encode, acls)))
    response.int32()  # throttle time
    return response.array(lambda: _read_error(response))


def delete(connection, filters):
    """Returns (error, the deleted ACLs) for each filter."""

    def deleted():
        _read_error(response)
        return Acl(*_read_resource(response), *_read_entry(response))

    response = connection.call(DELETE_ACLS, 1, array(map(encode, filters)))
    response.int32()  # throttle time
    return response.array(lambda: (_read_error(response), response.array(deleted)))


def describe(connection, wanted=Acl()):
    """Returns (error, ACLs)."""
    response = connection.call(DESCRIBE_ACLS, 1, encode(wanted))
    response.int32()  # throttle time
    error = _read_error(response)
    found = []
    for _ in range(response.int32()):
        resource = _read_resource(response)
        entries = response.array(lambda: _read_entry(response))
        found += [Acl(*resource, *entry) for entry in entries]
    return error, found
