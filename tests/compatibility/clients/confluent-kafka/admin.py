"""Changes ACLs and users with librdkafka's admin client, and prints what it finds after each step.
Arguments: bootstrap, name (of the user and of the group), and set.NAME=VALUE."""

from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    ResourcePatternType,
    ResourceType,
    ScramCredentialInfo,
    ScramMechanism,
    UserScramCredentialDeletion,
    UserScramCredentialUpsertion,
)

from tests.compatibility.clients.program import arguments, properties

args = arguments()
name = args["name"]
admin = AdminClient({"bootstrap.servers": args["bootstrap"], **properties(args)})
rule = (
    ResourceType.GROUP,
    name,
    ResourcePatternType.LITERAL,
    f"User:{name}",
    "*",
    AclOperation.READ,
    AclPermissionType.ALLOW,
)


def done(futures):
    return [future.result() for future in futures.values()]


def rules():
    found = admin.describe_acls(AclBindingFilter(*rule)).result()
    return [f"{acl.principal} {acl.operation.name}" for acl in found]


def rounds():
    users = admin.describe_user_scram_credentials().result()
    return [
        info.iterations
        for user in users.values()
        if user.user == name
        for info in user.scram_credential_infos
    ]


done(admin.create_acls([AclBinding(*rule)]))
print("created:", *rules())
print("deleted:", len(done(admin.delete_acls([AclBindingFilter(*rule)]))[0]))
print("left:", *rules())
done(
    admin.alter_user_scram_credentials(
        [
            UserScramCredentialUpsertion(
                name, ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 8192), b"a password"
            )
        ]
    )
)
print("rounds:", *rounds())
done(
    admin.alter_user_scram_credentials(
        [UserScramCredentialDeletion(name, ScramMechanism.SCRAM_SHA_256)]
    )
)
print("rounds left:", *rounds())
