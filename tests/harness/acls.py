"""The ACL requests, on a wire.Connection. An ACL is an Acl, and a filter one with None or ANY.

acls.create(connection, [acls.allow("ann", acls.READ, acls.GROUP, "crawl-*")])
"""

import collections

from wire import array, string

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


def _error(reply):
    return reply.int16(), reply.string()


def _resource(reply):
    return reply.int8(), reply.string(), reply.int8()


def _entry(reply):
    return reply.string(), reply.string(), reply.int8(), reply.int8()


def create(connection, acls):
    """Returns an error for each."""
    reply = connection.call(CREATE_ACLS, 1, array(map(encode, acls)))
    reply.int32()
    return reply.array(lambda: _error(reply)[0])


def delete(connection, filters):
    """Returns (error, the deleted ACLs) for each."""

    def deleted():
        _error(reply)
        return Acl(*_resource(reply), *_entry(reply))

    reply = connection.call(DELETE_ACLS, 1, array(map(encode, filters)))
    reply.int32()
    return reply.array(lambda: (_error(reply)[0], reply.array(deleted)))


def describe(connection, wanted=Acl()):
    """Returns (error, ACLs)."""
    reply = connection.call(DESCRIBE_ACLS, 1, encode(wanted))
    reply.int32()
    error = _error(reply)[0]
    resources = reply.array(lambda: (_resource(reply), reply.array(lambda: _entry(reply))))
    return error, [Acl(*resource, *entry) for resource, entries in resources for entry in entries]
