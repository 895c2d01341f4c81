"""Scenarios in which members log in, or are rejected. They need a SecuredCluster.

A member has only the permissions that `kafka-acls --consumer` grants. Each scenario makes its users
before its topic. So a node that lists the topic knows them, too.
"""

import asyncio
import dataclasses

from tests.compatibility.clients import families
from tests.compatibility.clients.check import rejection
from tests.compatibility.clients.member import until
from tests.compatibility.clients.scenarios import SETTLE_CUT_S, SETTLE_S, keep_committing
from tests.compatibility.clients.secured import NODES, Login
from tests.harness import timing

ODD_PASSWORD = 'a,b=c "d" e'
THROTTLED_S = 20
THROTTLED_COMMIT_S = 0.5  # the longest throttle is twice this
WITH_ALL_MECHANISMS = ("java", "confluent-kafka", "librdkafka")
# Each client keeps one scenario without TLS, in which the proxies count its requests.
USUAL_LOGINS = {
    "java-churn": "scram",
    "java-static": "mutual",
    "kafkajs-churn": "scram",
    "confluent-kafka-churn": "scram",
    "confluent-kafka-static": "mutual",
    "confluent-kafka-new-churn": "mutual",
}
USUAL_SCENARIOS = {
    "java": ["rejected", "relogin"],
    "kafkajs": ["rejected"],
    "confluent-kafka": ["rejected", "relogin", "logins"],
}


async def admit(scenario, login, **permissions):
    """Makes the user of this login, with a consumer's permissions on the scenario's group and
    topics."""
    permissions = {"group": scenario.group, "topics": f"{scenario.group}-", **permissions}
    await asyncio.to_thread(scenario.cluster.admit, login, **permissions)
    return login


def password_login(scenario, listener="SASL_SSL", mechanism="SCRAM-SHA-512", name="user"):
    """SCRAM must escape the comma and the equals sign of this name."""
    odd = ",ou=a b" if families.of(scenario.client).escapes_names else ""
    return Login(listener, f"{scenario.group}-{name}{odd}", mechanism, ODD_PASSWORD)


def certificate_login(scenario):
    return Login("SSL", scenario.group)


async def secure(scenario, how):
    """From now on the scenario's members log in, by "scram" or by "mutual" TLS."""
    login = password_login(scenario) if how == "scram" else certificate_login(scenario)
    scenario.login = await admit(scenario, login)


async def work(scenario, logins):
    """A member with each of these logins joins and commits. Each fetches from every node, so it
    has two connections with the leader."""
    await scenario.topic("jobs", NODES * len(logins))
    async with scenario.cluster.starting:
        for name, login in logins.items():
            await scenario.start(name, login=login)
        await scenario.settle("all have logged in and joined")
    await scenario.commit()
    await scenario.fetch(scenario.live()[0])


async def scram(scenario):
    """One member uses SCRAM-SHA-512 over TLS, and the other one SCRAM-SHA-256."""
    await secure(scenario, "scram")
    other = await admit(scenario, password_login(scenario, mechanism="SCRAM-SHA-256", name="other"))
    await work(scenario, {"a": scenario.login, "b": other})


async def mutual(scenario):
    """Two members show a certificate. Java resumes its TLS session on each further connection to a
    node, which fails unless the node has prepared for it."""
    await secure(scenario, "mutual")
    await work(scenario, {"a": scenario.login, "b": scenario.login})


async def logins(scenario):
    """One member sends its password with PLAIN. The other one fetches a token from an identity
    provider, and sends it with OAUTHBEARER."""
    scenario.login = await admit(scenario, password_login(scenario, mechanism="PLAIN"))
    bearer = await admit(scenario, Login("SASL_SSL", f"{scenario.group}-bearer", "OAUTHBEARER"))
    await work(scenario, {"plain": scenario.login, "bearer": bearer})
    await end(scenario)


async def relogin(scenario):
    """Members commit while their logins end repeatedly. One has TLS. The other has none, so
    that the proxy sees its logins."""
    scenario.login = await admit(scenario, password_login(scenario, "BRIEF"))
    await work(
        scenario,
        {
            "watched": scenario.login,
            "tls": dataclasses.replace(scenario.login, listener="BRIEF_SSL"),
        },
    )
    expected = families.of(scenario.client).relogin
    if expected == "rejoins":
        await asyncio.sleep(scenario.cluster.relogin_s)
        await scenario.settle("their logins have ended", SETTLE_CUT_S)
    else:
        async with scenario.calm(scenario.live()):
            await keep_committing(scenario, scenario.cluster.relogin_s)
    await scenario.fetch(scenario.live()[0])
    scenario.record.add(
        "logins",
        expected=expected,
        connections=[
            count
            for proxy in scenario.cluster.proxies.values()
            for count in proxy.logins(f"{scenario.group}-")
        ],
    )
    await end(scenario)


async def throttled(scenario):
    """Members commit while their user is far beyond its quota, so that each of their requests
    waits as long as any can. They must keep their places."""
    await secure(scenario, "scram")
    await work(scenario, {"a": scenario.login, "b": scenario.login})
    await asyncio.to_thread(scenario.cluster.throttle, scenario.login)
    clock = asyncio.get_running_loop().time
    async with scenario.calm(scenario.live()):
        ends = clock() + THROTTLED_S
        while (began := clock()) < ends:
            await scenario.commit()
            if clock() - began > THROTTLED_COMMIT_S:
                scenario.record.add("throttled")
    await end(scenario)


async def end(scenario):
    """The scenario does not go on to the idle window and the failover."""
    for member in scenario.live():
        await member.kill()


async def rejected(scenario):
    """Each member has one flaw. It must get no partition, and must learn why."""
    good = await admit(scenario, password_login(scenario))
    flawed = {
        "password": dataclasses.replace(good, password="a wrong one"),
        "certificate": await admit(scenario, Login("SSL", scenario.group, is_expired=True)),
        "group": await admit(scenario, password_login(scenario, name="no-group"), group="another"),
        "topic": await admit(scenario, password_login(scenario, name="no-topic"), topics="another"),
        "plaintext": Login("SSL", has_tls=False),
    }
    scenario.login = good
    await scenario.topic("jobs", 2)
    for flaw, known in families.of(scenario.client).rejections.items():
        async with scenario.cluster.starting:
            await intrude(scenario, flaw, flawed[flaw], known)


async def intrude(scenario, flaw, login, known):
    """Waits until the member shows the error that matches [known], has ended, or has got in."""
    intruder = scenario.record.add("intruder", member=flaw, known=known)
    more = {"retries": 0} if login.is_expired else {}  # platformatic would be silent for minutes
    member = await scenario.start(flaw, login=login, **more)
    member.is_expected_to_end = True

    def logged():
        return {"member": flaw, "text": member.log.read_text(errors="replace")}

    await until(
        lambda: (
            member.reader.done()
            or scenario.owned(member)
            or rejection([*scenario.record.events, {"event": "logged", **logged()}], intruder)
        ),
        SETTLE_S * timing.TIMEOUT_FACTOR,
    )
    await member.kill()
    scenario.record.add("logged", **logged())


SCENARIOS = {
    "scram": scram,
    "mutual": mutual,
    "logins": logins,
    "relogin": relogin,
    "rejected": rejected,
    "throttled": throttled,
}


async def instead(scenario):
    """In CI some scenarios of scenarios.py are played with a login, which takes no further time."""
    if how := USUAL_LOGINS.get(scenario.group):
        await secure(scenario, how)


def usual(client):
    """The names of these scenarios that a client plays in CI."""
    return USUAL_SCENARIOS.get(client.name, [])


def of(client):
    """The names of these scenarios that a client can play."""
    if not families.of(client):
        return []
    can = {"logins": client.name in WITH_ALL_MECHANISMS, "throttled": "commit" in client.can}
    return [name for name in SCENARIOS if can.get(name, True)]
