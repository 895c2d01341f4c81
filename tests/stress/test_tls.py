"""What TLS costs, and that neither its handshakes nor unauthenticated clients harm members.

  cost      the CPU time of heartbeats over TLS and over the plain listener of one node, in
            turns; TLS may take 1.5 times as much (only with ROSTER_FULL=1). First 2,000 members
            heartbeat five times a second on either. Then 64 connections send heartbeats as fast as
            they can, for a tenth of a second on either, a hundred times
  memory    the memory of an idle connection, of one that stops in its handshake, and the CPU
            time of a handshake
  flood     10,000 connections that never finish their handshake, then handshakes as fast as they
            can be asked for, while 2,000 members send heartbeats over TLS and a new client connects
            repeatedly
  probes    unauthenticated clients at 32, 128, 256 and 512 addresses stop in their handshakes at
            the admin port, four connections each, and guess passwords. Probes without TLS must
            succeed. Below 512 addresses, so must probes over TLS and first logins
  failover  the leader of these members is killed three times; then each node is restarted
  kafkajs   20 members of kafkajs, with its default time limits, are among them while the leader is
            killed three times. None of them may run into its time limit more than twice

Nothing may happen to the members (README.md), whose sessions last 10 seconds.
Members give a connection up after one second, as kafkajs does.
"""

import base64
import contextlib
import json
import multiprocessing
import os
import selectors
import signal
import socket
import ssl
import statistics
import struct
import subprocess
import time
import types

import pytest

from tests.benchmarks import status
from tests.benchmarks.generator import TOPIC, cpu_s, pairs
from tests.compatibility.clients import clients
from tests.harness import certificates
from tests.harness.cluster import Cluster
from tests.harness.metrics import Metrics
from tests.harness.programs import ROSTERD
from tests.harness.timing import IS_FULL
from tests.harness.wire import Connection
from tests.stress.load import active_members, generate

pytestmark = pytest.mark.slow

PORT, TLS_PORT, ADMIN_PORT = 28500, 28520, 28530
RATIO_MOST, MOMENT_S = 1.5, 0.1
NEW_CLIENTS = 10  # during a flood, at least
KAFKAJS_MEMBERS, KAFKAJS_TIMEOUTS_MOST = 20, 2
RESET = struct.pack("ii", 1, 0)
FORKS = multiprocessing.get_context("fork")  # an SSLContext cannot be pickled


class Secured(Cluster):
    """Each node has a plain listener for this program, and one with TLS for the members."""

    def __init__(self, n, run, **settings):
        super().__init__(
            n,
            ROSTERD,
            PORT,
            admin_base=ADMIN_PORT,
            settings={
                "coordinator.max.percent.per.ip": 100,
                "admin.security.protocol": "PLAINTEXT",
                **run.own.settings(),
                **settings,
            },
        )

    def _configure(self, i):
        listeners = f"PLAINTEXT://127.0.0.1:{self.ports[i]},SSL://127.0.0.1:{TLS_PORT + i}"
        self.settings.update({"listeners": listeners, "advertised.listeners": listeners})
        super()._configure(i)

    def bootstrap(self):
        return ",".join(f"127.0.0.1:{TLS_PORT + i}" for i in self.ids)

    def resident(self, i):
        return Metrics(self, i)("process_resident_memory_bytes")


def dial(port, source="127.0.0.1"):
    sock = socket.create_connection(("127.0.0.1", port), 30, (source, 0))
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
    return sock


def context_of(run, certificate=None):
    """The machine's openssl.cnf may prefer a curve that costs ten times as much."""
    context = run.ca.context(certificate)
    context.set_ecdh_curve("prime256v1")
    return context


def hello_of(context):
    out = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="localhost").do_handshake()
    return out.read()


def served(port, context):
    """A connection on which the node has served a request."""
    connection = Connection("127.0.0.1", port, 30)
    if context:
        connection.socket = context.wrap_socket(connection.socket, server_hostname="localhost")
    connection.find_coordinator("g")
    return connection


def heartbeat_us(cluster, heartbeating):
    """The node's CPU time for a heartbeat during the call [heartbeating]."""
    requests = Metrics(cluster, 1)("roster_client_requests_total")
    before_s = cpu_s(cluster.pid(1))
    heartbeating()
    spent_s = cpu_s(cluster.pid(1)) - before_s
    return spent_s * 1e6 / (Metrics(cluster, 1)("roster_client_requests_total") - requests)


def at_one_rate(run, cluster, listeners):
    def of(number, where, more):
        with generate(
            "failover",
            where,
            groups=run.members // 5,
            members=run.members,
            run=number,
            commits=0,
            heartbeat_ms=200,
            **more,
        ) as generator:
            generator.wait_for("ready")
            return heartbeat_us(cluster, lambda: time.sleep(run.seconds / 5))

    return [[of(2 * i + j, *listener) for j, listener in enumerate(listeners)] for i in range(5)]


def at_full_speed(run, cluster, listeners):
    """On a virtual machine the same work takes half as long again from one second to the next. So
    both generators stay connected, and each is let run for a moment while the other is stopped."""

    def let_run(generator):
        generator.process.send_signal(signal.SIGCONT)
        time.sleep(MOMENT_S)
        generator.process.send_signal(signal.SIGSTOP)

    with contextlib.ExitStack() as held:
        generators, rounds, ends = [], [], time.monotonic() + run.seconds
        for number, (where, more) in enumerate(listeners):
            generators.append(
                held.enter_context(
                    generate(
                        "heartbeat",
                        where,
                        groups=100,
                        members=100,
                        run=number,
                        seconds=run.seconds + 1,
                        **more,
                    )
                )
            )
            generators[-1].wait_for("start")
            let_run(generators[-1])
        while time.monotonic() < ends or len(rounds) < 2:
            rounds.append([heartbeat_us(cluster, lambda: let_run(one)) for one in generators])
        for generator in generators:
            generator.process.send_signal(signal.SIGCONT)
            if pairs(generator.wait_for("done"))["errors"]:
                raise RuntimeError("A heartbeat has failed.")
        return rounds


def cost(run):
    problems = []
    for way in at_one_rate, at_full_speed:
        how = way.__name__.replace("_", " ")
        with Secured(1, run) as cluster:
            cluster.create_topic(TOPIC, 10)
            rounds = way(
                run,
                cluster,
                ((f"127.0.0.1:{cluster.ports[1]}", {}), (cluster.bootstrap(), {"tls": True})),
            )
        low, ratio, high = statistics.quantiles([tls / plain for plain, tls in rounds], n=4)
        plain_us, tls_us = map(statistics.median, zip(*rounds))
        print(
            f"cost {how}: a heartbeat takes {plain_us:.1f} µs, and {tls_us:.1f} µs with TLS. "
            "That "
            f"is {ratio:.2f} times as much in the median of {len(rounds)} rounds; half of them "
            f"lie between {low:.2f} and {high:.2f}",
            flush=True,
        )
        if ratio > RATIO_MOST and IS_FULL:
            problems.append(f"{how}, TLS takes more than {RATIO_MOST} times as much")
    return problems


def memory(run):
    def stop_halfway():
        sock = dial(TLS_PORT + 1)
        sock.sendall(hello)
        sock.recv(1)
        return sock

    anonymous, known = context_of(run), context_of(run, run.ca.client("alice"))
    hello = hello_of(anonymous)
    for name, connect in (
        ("plain", lambda: served(PORT + 1, None)),
        ("TLS", lambda: served(TLS_PORT + 1, anonymous)),
        ("TLS with a certificate", lambda: served(TLS_PORT + 1, known)),
        ("half a handshake", stop_halfway),
    ):
        with (
            Secured(
                1,
                run,
                **{"ssl.client.auth": "requested", "connections.max.unauthenticated.ms": 600000},
            ) as cluster,
            contextlib.ExitStack() as held,
        ):
            held.enter_context(connect())
            before, spent = cluster.resident(1), cpu_s(cluster.pid(1))
            for _ in range(run.members):
                held.enter_context(connect())
            grown, spent = cluster.resident(1) - before, cpu_s(cluster.pid(1)) - spent
            print(
                f"memory: {name}: {grown / run.members / 1000:.1f} KB and "
                f"{spent / run.members * 1000:.2f} ms a connection",
                flush=True,
            )
    return []


def source_of(number):
    return f"127.0.{1 + number // 250}.{1 + number % 250}"


def run_attack(port, hello, count, waits, is_over, opened, addresses=4):
    """Keeps [count] connections open, and replaces each that the node closes. If it [waits], a
    third of them says nothing, a third half a hello, and a third a whole one. Otherwise each says
    a hello, and is replaced as soon as the node responds."""

    def add():
        sock = socket.socket()
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, RESET)
        sock.setsockopt(socket.IPPROTO_IP, 24, 1)  # IP_BIND_ADDRESS_NO_PORT
        sock.bind((source_of(opened.value % addresses), 0))
        sock.setblocking(False)
        sock.connect_ex(("127.0.0.1", port))
        opened.value += 1
        selector.register(
            sock, selectors.EVENT_WRITE, (b"", hello[:99], hello)[opened.value % 3 if waits else 2]
        )

    selector = selectors.DefaultSelector()
    while not is_over.is_set():
        for _ in range(min(200, count - len(selector.get_map()))):
            add()
        for key, _ in selector.select(0.05):
            with contextlib.suppress(OSError):
                if key.events == selectors.EVENT_WRITE:
                    key.fileobj.send(key.data)
                    selector.modify(key.fileobj, selectors.EVENT_READ)
                    continue
                if key.fileobj.recv(65536) and waits:
                    continue
            selector.unregister(key.fileobj)
            key.fileobj.close()


def under_attack(run, cluster, name, count, waits):
    leader, context = cluster.wait_leader(), context_of(run)
    is_over, opened = FORKS.Event(), FORKS.RawValue("q")
    attacker = FORKS.Process(
        target=run_attack,
        daemon=True,
        args=(TLS_PORT + leader, hello_of(context), count, waits, is_over, opened),
    )
    before = status.ask(cluster, leader)
    attacker.start()
    times, failed, resident, ends = [], 0, 0, time.monotonic() + run.seconds
    while time.monotonic() < ends or len(times) + failed < NEW_CLIENTS:
        began = time.monotonic()
        try:
            served(TLS_PORT + leader, context).socket.close()
            times.append(time.monotonic() - began)
        except OSError as error:
            print(f"flood: a new client failed after {time.monotonic() - began:.1f} s: {error!r}")
            failed += 1
        resident = max(resident, cluster.resident(leader))
        time.sleep(0.1)
    after = status.ask(cluster, leader)
    has_lasted = attacker.is_alive()
    is_over.set()
    attacker.join()
    print(
        f"flood: {name}: {opened.value} connections, "
        f"{after['conn_limit_unauthenticated'] - before['conn_limit_unauthenticated']} shed; "
        "longest loop iteration "
        f"{after['longest_iteration_cpu_us']} µs; {resident / 1e6:.0f} MB; "
        f"new clients: {len(times)} "
        f"served, {failed} not, median {statistics.median(times or [0]) * 1000:.0f} ms, longest "
        f"{max(times, default=0) * 1000:.0f} ms",
        flush=True,
    )
    return [
        f"{name}: {what}"
        for what, is_so in (
            ("the attack did not take place", not has_lasted or opened.value < count),
            ("a new client was not served", failed),
            ("the term rose", after["term"] != before["term"]),
            ("a member was evicted", Metrics(cluster, leader)("roster_members_evicted_total")),
        )
        if is_so
    ]


@contextlib.contextmanager
def under_load(run, **settings):
    with Secured(3, run, **settings) as cluster:
        cluster.create_topic(TOPIC, 10)
        with active_members(cluster, run.members, tls=True, session_ms=10000) as generator:
            yield cluster, generator


def flood(run):
    with under_load(run, **{"max.connections.unauthenticated": run.attackers * 4096 // 10000}) as (
        cluster,
        _,
    ):
        return under_attack(run, cluster, "attackers", run.attackers, True) + under_attack(
            run, cluster, "handshakes", run.attackers // 5, False
        )


def ask_admin(context, path, login=None, source="127.0.0.1"):
    """Returns the connection, on which the response will come. Without a context it has no TLS."""
    sock = dial(ADMIN_PORT + 1, source)
    if context:
        sock = context.wrap_socket(sock, server_hostname="localhost")
    head = f"Authorization: Basic {base64.b64encode(login.encode()).decode()}\r\n" if login else ""
    sock.sendall(f"GET {path} HTTP/1.1\r\nHost: x\r\n{head}\r\n".encode())
    return sock


def guess(context, addresses, is_over):
    """Each address has one wrong login under way."""
    waiting = {}
    while not is_over.is_set():
        for number in range(addresses):
            with contextlib.suppress(OSError, KeyError), waiting.pop(number) as sock:
                sock.recv(1)
            with contextlib.suppress(OSError):
                waiting[number] = ask_admin(context, "/", "u0:wrong", source_of(number))


def probes(run):
    def succeeds(*request):
        began = time.monotonic()
        with contextlib.suppress(OSError), ask_admin(*request) as sock:
            return b" 200" in sock.recv(12) and time.monotonic() - began

    context, users, problems = context_of(run), os.path.join(run.ca.directory, "users"), []
    certificates.write(users, "".join(f"u{i}:secret\n" for i in range(10)))
    for addresses in 32, 128, 256, 512:
        with Secured(
            1, run, **{"admin.security.protocol": "SASL_SSL", "scram.bootstrap.file": users}
        ):
            is_over, opened = FORKS.Event(), FORKS.RawValue("q")
            attackers = [
                FORKS.Process(target=target, daemon=True, args=args)
                for target, args in (
                    (guess, (context, addresses, is_over)),
                    (
                        run_attack,
                        (
                            ADMIN_PORT + 1,
                            hello_of(context),
                            4 * addresses,
                            True,
                            is_over,
                            opened,
                            addresses,
                        ),
                    ),
                )
            ]
            for attacker in attackers:
                attacker.start()
            time.sleep(run.seconds / 10)
            times = {"probes without TLS": [succeeds(None, "/livez") for _ in range(20)]}
            if addresses < 512:  # so many leave a handshake only 100 ms: security.md
                times |= {"probes": [], "first logins": []}
                for i in range(10):
                    times["probes"] += [succeeds(context, "/livez") for _ in range(10)]
                    times["first logins"].append(succeeds(context, "/node", f"u{i}:secret"))
            for attacker in attackers:
                attacker.kill()
        for what, all_s in times.items():
            good = list(filter(None, all_s))
            print(
                f"probes: {addresses} addresses: {len(good)} of {len(all_s)} {what} succeeded, "
                f"after {max(good, default=0) * 1000:.0f} ms at most",
                flush=True,
            )
            problems += [f"{what} failed with {addresses} addresses"] * (len(good) < len(all_s))
    return problems


def failover(run):
    def end(node, name, number):
        generator.tell(f"fault {name} {time.monotonic_ns()}")
        role = "leader" if node == cluster.wait_leader() else "follower"
        cluster.kill(node, number)
        cluster.restart(node)
        fault = pairs(generator.wait_for("fault"))
        leader = Metrics(cluster, cluster.wait_agreed())
        print(
            f"failover: {name} of the {role}; all members were heard again after "
            f"{fault['everyone_ms']:.0f} ms; the leader has accepted "
            f"{leader('roster_client_connections_accepted_total'):.0f} connections and finished "
            f"{leader('roster_tls_handshakes_total'):.0f} handshakes since its start",
            flush=True,
        )
        return leader("roster_members_evicted_total")

    with under_load(run) as (cluster, generator):
        evicted = sum(end(cluster.wait_leader(), "kill", signal.SIGKILL) for _ in range(3))
        left = set(cluster.ids)
        while left:  # The leader goes first whenever it can, which is the worst order.
            leader = cluster.wait_leader()
            node = leader if leader in left else min(left)
            left.remove(node)
            evicted += end(node, "restart", signal.SIGTERM)
    return ["members were evicted"] if evicted else []


def kafkajs(run):
    clients.install_tools([clients.KAFKAJS])
    clients.install(clients.KAFKAJS)
    problems = []
    with (
        under_load(run) as (cluster, generator),
        subprocess.Popen(
            [
                "node",
                clients.KAFKAJS.folder() / "many_members.js",
                f"bootstrap={cluster.bootstrap()}",
                f"topic={TOPIC}",
                f"members={KAFKAJS_MEMBERS}",
                f"ca={run.ca.cert}",
            ],
            env={**os.environ, **clients.KAFKAJS.environment},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as child,
    ):
        child.stdout.readline()
        for _ in range(3):
            leader = cluster.wait_leader()
            generator.tell(f"fault kill {time.monotonic_ns()}")
            cluster.kill(leader, signal.SIGKILL)
            cluster.restart(leader)
            print("ask", file=child.stdin, flush=True)
            generator.wait_for("fault")
            heard = json.loads(child.stdout.readline())
            print(
                f"kafkajs: at most {heard['most_timeouts']} connections of a member timed out; "
                f"{heard['lost']} members were lost",
                flush=True,
            )
            if heard["lost"] or heard["most_timeouts"] > KAFKAJS_TIMEOUTS_MOST:
                problems.append("kafkajs members were lost or timed out too often")
            cluster.wait_agreed()
    return problems


@pytest.mark.parametrize("part", [cost, memory, flood, probes, failover, kafkajs])
def test_tls(part, tmp_path):
    ca = certificates.Authority(str(tmp_path))
    run = types.SimpleNamespace(
        ca=ca,
        own=ca.node(),
        members=2000 if IS_FULL else 200,
        attackers=10_000 if IS_FULL else 1000,
        seconds=25 if IS_FULL else 5,
    )
    problems = part(run)
    assert not problems
