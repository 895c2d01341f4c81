"""The ACL requests, on a wire.Connection. An ACL is an Acl, and a filter one with None or ANY.

acls.create(connection, [acls.allow("ann", acls.READ, acls.GROUP, "crawl-*")])
"""

import collections

from tests.harness.wire import array, string

DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS = 29, 30, 31
ANY = 1
TOPIC, GROUP, CLUSTER = 2, 3, 4
MATCH, LITERAL, PREFIXED = 2, 3, 4
(
    ALL,
    READ,
    WRITE,
    CREATE,
    DELETE,
    ALTER,
    DESCRIBE,
    CLUSTER_ACTION,
    DESCRIBE_CONFIGS,
    ALTER_CONFIGS,
) = range(2, 12)
DENY, ALLOW = 2, 3
RULES = {"authorizer.class.name": "StandardAuthorizer"}

Acl = collections.namedtuple(
    "Acl",
    "resource name pattern principal host operation permission",
    defaults=(ANY, None, ANY, None, None, ANY, ANY),
)


def allow(user, operation, resource, name="kafka-cluster", host="*"):
    """A name that ends with "*" is a prefix."""
    pattern = PREFIXED if len(name) > 1 and name.endswith("*") else LITERAL
    return Acl(
        resource,
        name[:-1] if pattern == PREFIXED else name,
        pattern,
        "User:" + user,
        host,
        operation,
        ALLOW,
    )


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


def _error(response):
    return response.int16(), response.string()


def _resource(response):
    return response.int8(), response.string(), response.int8()


def _entry(response):
    return response.string(), response.string(), response.int8(), response.int8()


def create(connection, acls):
    """Returns an error for each."""
    response = connection.call(CREATE_ACLS, 1, array(map(encode, acls)))
    response.int32()
    return response.array(lambda: _error(response)[0])


def delete(connection, filters):
    """Returns (error, the deleted ACLs) for each."""

    def deleted():
        _error(response)
        return Acl(*_resource(response), *_entry(response))

    response = connection.call(DELETE_ACLS, 1, array(map(encode, filters)))
    response.int32()
    return response.array(lambda: (_error(response)[0], response.array(deleted)))


def describe(connection, wanted=Acl()):
    """Returns (error, ACLs)."""
    response = connection.call(DESCRIBE_ACLS, 1, encode(wanted))
    response.int32()
    error = _error(response)[0]
    resources = response.array(
        lambda: (_resource(response), response.array(lambda: _entry(response)))
    )
    return error, [Acl(*resource, *entry) for resource, entries in resources for entry in entries]
