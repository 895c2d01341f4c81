"""Users, ACLs and quotas are changed with Kafka's own tools, and with the admin clients of
librdkafka and kafkajs. Each logs in over TLS, and is given only the address of a follower.
"""

import asyncio

from tests.compatibility.clients.clients import CONFLUENT, HERE, JAVA, KAFKAJS
from tests.compatibility.clients.secured import Login
from tests.compatibility.clients.tools import Tools

ACLS = "org.apache.kafka.tools.AclCommand"
CONFIGS = "org.apache.kafka.tools.ConfigCommand"
ADMIN = Login("SASL_SSL", "admin", "SCRAM-SHA-512", "the administrator's")
ALICE = Login("SASL_SSL", "alice", "SCRAM-SHA-256", "hers")
PROGRAMS = {CONFLUENT.name: "admin.py", KAFKAJS.name: "admin.js"}


async def check_all(wanted, cluster, directory, results):
    """Appends (what, problems) to [results]."""
    await asyncio.to_thread(cluster.admit, ADMIN)
    await asyncio.to_thread(cluster.create_topic, "access-jobs", 1)  # all nodes know the user then
    leader = await asyncio.to_thread(cluster.wait_leader)
    follower = next(i for i in cluster.ids if i != leader)

    def tools(login):
        made = Tools(JAVA, cluster, directory, login.user)
        made.log_in(cluster.addresses(login, [follower]), cluster.java(login))
        return made

    admin, alice = tools(ADMIN), tools(ALICE)
    await asyncio.gather(users_and_rules(admin, alice, cluster), quotas(admin))
    results.append(("kafka-tools, users, ACLs and quotas", admin.problems + alice.problems))
    for client in wanted:
        if client.name in PROGRAMS:
            args = {
                **cluster.args(ADMIN, client),
                "name": f"by-{client.name}",
                "bootstrap": cluster.addresses(ADMIN, [follower]),
            }
            log = Tools(client, cluster, directory, "admin")
            results.append((f"{client.name}-admin", await program(client, args, log)))


async def users_and_rules(admin, alice, cluster):
    user = ("--entity-type", "users", "--entity-name", "alice")
    consumer = (
        "--allow-principal",
        "User:alice",
        "--consumer",
        "--topic",
        "access-",
        "--group",
        "access-",
        "--resource-pattern-type",
        "prefixed",
    )
    rule = r"\(principal=User:alice, host=\*, operation=READ, permissionType=ALLOW\)"
    denied = ".*GroupAuthorizationException.*"
    reset = ("--reset-offsets", "--topic", "access-jobs", "--to-offset", "3", "--execute")
    await admin.run(
        CONFIGS,
        "--alter",
        "--add-config",
        f"SCRAM-SHA-256=[iterations=8192,password={ALICE.password}]",
        *user,
        expect=[r"Completed updating config for user alice\."],
    )
    await admin.run(
        CONFIGS,
        "--describe",
        *user,
        expect=[
            "SCRAM credential configs for user-principal 'alice' are SCRAM-SHA-256=iterations=8192"
        ],
    )
    await admin.run(ACLS, "--add", *consumer, expect=[rule], reject=[".*Exception.*"])
    await admin.run(
        ACLS,
        "--list",
        "--principal",
        "User:alice",
        expect=[
            rule,
            *(
                rf"Current ACLs for resource .*resourceType={kind}, name=access-,"
                r" patternType=PREFIXED.*"
                for kind in ("TOPIC", "GROUP")
            ),
        ],
    )
    await alice.groups(*reset, "--group", "access-hers", expect=["access-hers access-jobs 0 3"])
    await alice.groups("--list", expect=["access-hers"], reject=["(?!access-hers$).+"])
    await alice.groups("--describe", "--group", "another", expect=[denied])
    await alice.run(ACLS, "--list", expect=[".*ClusterAuthorizationException.*"])
    await admin.run(ACLS, "--remove", "--force", *consumer, reject=[".*Exception.*"])
    await alice.groups("--describe", "--group", "access-hers", expect=[denied])
    await admin.run(
        CONFIGS,
        "--alter",
        "--delete-config",
        "SCRAM-SHA-256",
        *user,
        expect=[r"Completed updating config for user alice\."],
    )
    await asyncio.to_thread(cluster.create_topic, "access-later", 1)  # all nodes know it then
    await alice.groups("--list", expect=[".*SaslAuthenticationException.*"])


async def quotas(admin):
    user = ("--entity-type", "users", "--entity-name", "bob")
    quota = "Quota configs for user-principal 'bob' are request_percentage=50.0"
    await admin.run(
        CONFIGS,
        "--alter",
        "--add-config",
        "request_percentage=50",
        *user,
        expect=[r"Completed updating config for user bob\."],
    )
    await admin.run(CONFIGS, "--describe", *user, expect=[quota])
    await admin.run(
        CONFIGS,
        "--alter",
        "--delete-config",
        "request_percentage",
        *user,
        expect=[r"Completed updating config for user bob\."],
    )
    await admin.run(
        CONFIGS,
        "--describe",
        "--entity-type",
        "users",
        reject=[quota],
        expect=["SCRAM credential configs for user-principal 'admin' .*"],
    )


async def program(client, args, tools):
    expect = [f"created: User:{args['name']} READ", "deleted: 1", "left:"]
    if client is CONFLUENT:
        expect += ["rounds: 8192", "rounds left:"]
    path = HERE / client.name / PROGRAMS[client.name]
    await tools.call(
        path.name,
        [*client.command[:-1], str(path), *(f"{name}={value}" for name, value in args.items())],
        expect,
        environment=client.environment,
    )
    return tools.problems
