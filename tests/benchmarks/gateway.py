"""Measures what the gateway costs, side by side with direct connections.

    deploy/python -m tests.benchmarks.gateway [--binary ROSTERD]... [--seconds S] [--rounds N]
        [--only REGEX]

One node stands in front of one broker: a real Kafka, and then a source and sink that does nothing
with the records, and so is quicker. Each is measured plain, and with TLS on both sides of the node.
Each further --binary is measured in the same rounds. Each load runs in these placements:

    shared    over loopback; all processes share all CPUs, and leave none free
    own core  over loopback; the node has the last CPU, and clients and broker fill the
              others, also when they talk directly

As with Kafka's own clients, a consumer has one request under way, and a producer has five.
Heartbeats go beside a consumer, and beside "both" it and a producer.

    idle      the share of the time in which the busiest CPU had nothing to do
    s/GB      the CPU time that the kernel has billed to the relay. The kernel bills the
              work for a packet to whoever runs just then: often to the sender, also for the
              receiver's part, and to nobody if the packet has waited for a timer.
    all       the CPU time of the whole machine for a GB, with what a virtual machine's host
              takes away. What a relay adds to the direct result does not depend on who is billed.
    queued    how long the node's loop has waited for a CPU, on average for a heartbeat

TCP's congestion control matters, since bbr paces packets with timers. The output names it.

Each metric is the median of the rounds. The goals are printed and not checked; the exit status is 1
only if a response is wrong. --only selects rows by a text such as "source, TLS, fetch, 4 MB a
response, own core", "kafka, plain, latency, shared" or "kafka, plain, heartbeats, shared".
"""

import argparse
import collections
import concurrent.futures
import contextlib
import itertools
import multiprocessing
import os
import pathlib
import re
import signal
import socket
import statistics
import struct
import sys
import tempfile
import time

from tests.benchmarks.generator import default_build
from tests.harness import apis, brokers, certificates, fake_kafka, groups, wire
from tests.harness.timing import wait_until

PORT = int(os.environ.get("ROSTER_LOAD_PORT", "24600"))
CPUS = sorted(os.sched_getaffinity(0))
TICKS_PER_S = os.sysconf("SC_CLK_TCK")
PARTITIONS, CONNECTIONS = 4, 2
FORKS = multiprocessing.get_context("fork")  # the pool then starts all its processes at once
LARGE, SMALL = 500, 16  # records of 1,000 bytes in a batch
LOADS = (
    "fetch, 4 MB a response",
    "produce, 500 kB a request",
    "produce, 16 kB a request",
    "fetch, 1 MB a response, one client",
)
PLACEMENTS = ("shared", "own core")[: len(CPUS)]
SUBJECTS = *LOADS, "latency", "heartbeats"

Address = collections.namedtuple("Address", "host port ca")


# Requests


def crc32c(data):
    table = list(range(256))
    for _ in range(8):
        table = [entry >> 1 ^ 0x82F63B78 * (entry & 1) for entry in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 0xFF] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def batch(count, size=1000):
    def record(i):
        body = b"\0\0" + wire.uvarint(2 * i) + b"\1" + wire.uvarint(2 * size) + bytes(size + 1)
        return wire.uvarint(2 * len(body)) + body

    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", 0, count - 1, now, now, -1, -1, -1, count)
    checked += b"".join(map(record, range(count)))
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked


def produce(topic, records, partition=0):
    return (
        "Produce",
        12,
        {
            "acks": 1,
            "timeout_ms": 30_000,
            "topic_data": [
                {"name": topic, "partition_data": [{"index": partition, "records": records}]}
            ],
        },
    )


def fetch(topic_id, partitions):
    return (
        "Fetch",
        16,
        {
            "topics": [
                {
                    "topic_id": topic_id,
                    "partitions": [
                        {"partition": i, "partition_max_bytes": 1 << 20} for i in range(partitions)
                    ],
                }
            ]
        },
    )


def errors_in(value):
    if isinstance(value, dict):
        return bool(value.get("error_code")) or errors_in(list(value.values()))
    return isinstance(value, list) and any(map(errors_in, value))


# Clients, each in a process of its own


def connect(address):
    client = wire.Connection(address.host, address.port, 60)
    if address.ca:
        client.socket = address.ca.context().wrap_socket(
            client.socket, server_hostname=address.host
        )
    return client


def take_frame(sock, room):
    """Reads a frame into [room], and returns its length. 0: the connection has ended."""
    got, size = 0, 4
    while got < size:
        if not (more := sock.recv_into(room[got:size])):
            return 0
        got += more
        if got == 4:
            size += int.from_bytes(room[:4], "big")
    return size


def repeat(address, request, seconds, cpus, depth=1, pause_s=0.0):
    """Sends one request repeatedly. Returns the bytes per second, the bytes, and the time of
    each call. Whoever pauses measures times, so it does not queue behind the load if it may."""
    os.sched_setaffinity(0, cpus)
    if pause_s:
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    name, version, fields = request
    api, room = apis.APIS[name], memoryview(bytearray(8 << 20))
    with connect(address) as client:
        frame = client.frame(api.key, version, api.encode_request(version, fields), True)
        client.socket.sendall(frame)
        first = len(frame) + take_frame(client.socket, room)  # the connection is not yet warm
        moved, times, waiting, began = 0, [], 0, time.perf_counter()
        while (sent := time.perf_counter()) < began + seconds or waiting:
            while waiting < depth and sent < began + seconds:
                client.socket.sendall(frame)
                waiting += 1
            size = take_frame(client.socket, room)
            times.append(time.perf_counter() - sent)
            assert size, "the connection has ended"
            moved, waiting = moved + len(frame) + size, waiting - 1
            if pause_s:
                time.sleep(pause_s)
        took = time.perf_counter() - began
    os.sched_setscheduler(0, os.SCHED_OTHER, os.sched_param(0))
    response = api.decode_response(version, wire.Reader(bytes(room[9:size])))
    assert not errors_in(response), str(response)[:500]
    return moved / took, first + moved, times


# Brokers


def play_source(certificate, is_ready):
    """Plain responses leave by sendfile(), as Kafka's do."""

    def take_over(call):
        is_fetch = call.name == "Fetch"
        asked = call.request["topics"][0]["partitions"] if is_fetch else []
        partitions = [{"records": bytes(1_000_000)}] * len(asked)
        response = call.frame({"responses": [{"partitions": partitions}]} if is_fetch else {})
        room = memoryview(bytearray(1 << 20))
        with open(os.memfd_create("response"), "w+b", buffering=0) as file:
            file.write(response)
            file.seek(0)
            while True:
                if is_fetch and not certificate:
                    call.socket.sendfile(file)
                    file.seek(0)
                else:
                    call.socket.sendall(response)
                if not take_frame(call.socket, room):
                    return fake_kafka.HANG_UP

    with fake_kafka.FakeKafka(1, PORT + 100, certificate) as kafka:
        kafka.hooks.update(Fetch=take_over, Produce=take_over)
        is_ready.set()
        while time.sleep(1) is None:
            kafka.seen.clear()


@contextlib.contextmanager
def source(certificate):
    """Yields what gives the broker's process, address and topic id, with or without TLS."""
    processes = []

    def start(has_tls):
        for process in processes:
            process.kill()
            process.join()
        is_ready = FORKS.Event()
        processes.append(
            FORKS.Process(
                target=play_source,
                args=(certificate if has_tls else None, is_ready),
                daemon=True,
            )
        )
        processes[-1].start()
        is_ready.wait()
        return processes[-1].pid, (fake_kafka.HOST, PORT + 101), bytes(16)

    yield start
    processes[-1].kill()


class QuickKafka(brokers.Kafka):
    def command(self, i):
        """Java needs its second compiler for the CPU's AES."""
        return [word for word in super().command(i) if "TieredStopAtLevel" not in word]


@contextlib.contextmanager
def real_kafka(certificate):
    brokers.install()
    settings = {
        "ssl.keystore.type": "PEM",
        "ssl.keystore.location": certificate.pem,
        "num.partitions": PARTITIONS,
        "log.segment.bytes": 64 << 20,
        "log.retention.bytes": 64 << 20,
        "log.retention.check.interval.ms": 500,
        "log.initial.task.delay.ms": 0,
        "log.segment.delete.delay.ms": 0,
    }
    with (
        QuickKafka(1, PORT + 110, settings=settings, listeners={"SSL": "SSL"}) as kafka,
        wire.Connection(kafka.host, kafka.port(1), 60) as client,
    ):

        def call(name, version, fields):
            response = apis.call(client, name, version, **fields)
            return None if errors_in(response) else response

        asked = {
            "topics": [{"name": "read"}, {"name": "written"}],
            "allow_auto_topic_creation": True,
        }
        topics = wait_until(lambda: call("Metadata", 12, asked), 20, "no topics")["topics"]
        records = batch(LARGE)
        for topic in ("read", "read", "written"):
            for i in range(PARTITIONS):
                wait_until(lambda: call(*produce(topic, records, i)), 20, "no leader")
        topic_id = next(topic["topic_id"] for topic in topics if topic["name"] == "read")
        yield lambda has_tls: (
            kafka.processes[1].pid,
            (kafka.host, kafka.port(1, "SSL" if has_tls else "PLAINTEXT")),
            topic_id,
        )


# Measuring


def threads_of(pid):
    return list(pathlib.Path(f"/proc/{pid}/task").iterdir())


def cpu_s(pid):
    """Threads that have ended count, too. The number is what clock_getcpuclockid() gives."""
    return time.clock_gettime(~pid << 3 | 2)


def queued_us(pid):
    """How long the main thread has waited for a CPU."""
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[1]) / 1000


def idle_s():
    """For each CPU. The time in which it waits for a disk counts, too."""
    rows = dict(line.split(None, 1) for line in pathlib.Path("/proc/stat").read_text().splitlines())
    return [sum(map(int, rows[f"cpu{cpu}"].split()[3:5])) / TICKS_PER_S for cpu in CPUS]


class Watch:
    def __init__(self):
        self.began, self.before = time.perf_counter(), idle_s()

    def read(self):
        """The idle time of the busiest CPU in percent, and the busy seconds of all."""
        idle = [now - before for now, before in zip(idle_s(), self.before)]
        took = time.perf_counter() - self.began
        return min(idle) / took * 100, took * len(idle) - sum(idle)


def percentile_us(times, share):
    return sorted(times)[int(share * len(times))] * 1e6


Way = collections.namedtuple("Way", "name address pid node", defaults=(None, None))


class Bench:
    def __init__(self, options, pool, broker_pid, ways, topic_id):
        self.options, self.pool, self.broker_pid = options, pool, broker_pid
        self.ways, self.cpus = ways, CPUS
        self.loads = dict(
            zip(
                LOADS,
                (  # the request, how many a client has under way, the clients
                    (fetch(topic_id, PARTITIONS), 1, CONNECTIONS),
                    (produce("written", batch(LARGE)), 5, CONNECTIONS),
                    (produce("written", batch(SMALL)), 5, CONNECTIONS),
                    (fetch(topic_id, 1), 1, 1),
                ),
            )
        )

    def place(self, placement):
        has_own_core = placement != "shared" and len(CPUS) > 1
        self.cpus = CPUS[:-1] if has_own_core else CPUS
        relays = [(way.pid, CPUS[-1:] if has_own_core else CPUS) for way in self.ways[1:]]
        for pid, cpus in ((self.broker_pid, self.cpus), *relays):
            for thread in threads_of(pid):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread.name), cpus)

    def begin(self, address, request, depth, seconds=None, **more):
        return self.pool.submit(
            repeat, address, request, seconds or self.options.seconds, self.cpus, depth, **more
        )

    def run(self, way, request, depth, clients):
        """Returns MB/s, the idle share, and the relay's and the machine's seconds for a GB."""
        before, watch = way.pid and cpu_s(way.pid), Watch()
        done = [
            one.result()
            for one in [self.begin(way.address, request, depth) for _ in range(clients)]
        ]
        idle, busy = watch.read()
        used = cpu_s(way.pid) - before if way.pid else 0
        moved = sum(one[1] for one in done) / 1e9
        return sum(one[0] for one in done) / 1e6, idle, used / moved, busy / moved

    def medians(self, measure, *cases):
        """The cases take turns. measure() gives a row of metrics."""
        rounds = [[measure(case) for case in cases] for _ in range(self.options.rounds)]
        return [list(map(statistics.median, zip(*rows))) for rows in zip(*rounds)]

    def throughput(self, title):
        load = self.loads[title]
        self.run(self.ways[1], *load)  # Java compiles
        rows = self.medians(lambda way: self.run(way, *load), *self.ways)
        for way, (rate, idle, cost, whole) in zip(self.ways, rows):
            print(
                f"    {way.name:<10}{rate:5.0f} MB/s, idle {idle:3.0f} %, all {whole:5.2f}"
                + (
                    f" ({whole - rows[0][3]:+.2f}); {rate / rows[0][0] * 100:3.0f} % (goal 90), "
                    f"{cost:.2f} s/GB (goal 0.3)"
                    if way.pid
                    else ""
                )
            )

    def latency(self):
        request = produce("written", batch(1, 100))
        (direct,), *relays = self.medians(
            lambda way: [
                percentile_us(self.begin(way.address, request, 1, pause_s=0.0005).result()[2], 0.5)
            ],
            *self.ways,
        )
        print(
            f"    a produce of 100 bytes, p50: {direct:.0f} us direct; more (goal 200): "
            + ", ".join(
                f"{way.name} {us - direct:.0f}" for way, (us,) in zip(self.ways[1:], relays)
            )
        )

    def heartbeats(self, way):
        listener = way.address._replace(port=way.node.ports[1])
        group = f"beats-{time.monotonic_ns()}"
        member = groups.Member(way.node, group, "beater", session_ms=600_000)
        with connect(listener) as client:
            member.client = groups.Client.__new__(groups.Client)
            vars(member.client).update(vars(client))
            groups.rebalance([member], [])
        request = (
            "Heartbeat",
            4,
            {"group_id": group, "member_id": member.id, "generation_id": member.generation},
        )

        def measure(case):
            address, count = case
            loads = [
                self.begin(address, *load[:2], self.options.seconds + 0.2)
                for load in list(self.loads.values())[:count]
            ]
            if not loads:  # Kafka would tidy up after the last load
                os.kill(self.broker_pid, signal.SIGSTOP)
            watch, before = Watch(), queued_us(way.pid)
            times = self.begin(listener, request, 1, pause_s=0.0005).result()[2]
            os.kill(self.broker_pid, signal.SIGCONT)
            return (
                percentile_us(times, 0.5),
                percentile_us(times, 0.99),
                watch.read()[0],
                (queued_us(way.pid) - before) / len(times),
                sum(load.result()[0] for load in loads) / 1e6,
            )

        direct = self.ways[0].address
        cases = {
            "no load": (None, 0),
            "fetch round it": (direct, 1),
            "fetch through it": (way.address, 1),
            "both round it": (direct, 2),
            "both through it": (way.address, 2),
        }
        rows = self.medians(measure, *cases.values())
        print(f"    {way.name}")
        for case, (p50, p99, idle, queued, rate) in zip(cases, rows):
            print(
                f"      {case:<17}{rate:5.0f} MB/s, idle {idle:3.0f} %; us: "
                f"queued {queued:3.0f}, p50 {p50:4.0f}, p99 {p99:5.0f}; "
                f"{p99 / rows[0][1]:.1f} times (goal 2)"
            )

    def show(self, subject, placement):
        print(f"  {subject}, {placement}")
        self.place(placement)
        if subject in LOADS:
            self.throughput(subject)
        elif subject == "latency":
            self.latency()
        else:
            for way in (way for way in self.ways if way.node):
                self.heartbeats(way)


@contextlib.contextmanager
def gateway(broker, certificate, index, binary):
    port, protocol = PORT + 200 * index, "SSL" if broker.ca else "PLAINTEXT"
    settings = {
        "gateway.bootstrap.servers": f"{broker.host}:{broker.port}",
        "gateway.refresh.interval.ms": 5000,
        "gateway.offsets.import": "false",
        "gateway.offsets.mirror": "false",
    }
    if broker.ca:
        settings |= {
            **certificate.settings(),
            "gateway.security.protocol": "SSL",
            "gateway.ssl.truststore.location": broker.ca.ca,
        }
    with fake_kafka.GatewayCluster(
        fake_kafka.FakeKafka(0, 0), 1, binary, port, settings, protocol
    ) as node:
        endpoint = int(re.search(r"port=(\d+)", node.wait_logged(1, "endpoint_opened")[0])[1])
        yield Way(
            f"gateway {index + 1}" if index else "gateway",
            broker._replace(host="127.0.0.1", port=endpoint),
            node.pid(1),
            node,
        )


def congestion_to(address):
    with connect(address) as client:
        name = client.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, 16)
    return name.rstrip(b"\0").decode()


def measure(options, pool, broker, ca, certificate, rows):
    pid, at, topic_id = broker
    direct = Address(*at, ca)
    with contextlib.ExitStack() as stack:
        relays = [
            gateway(direct, certificate, index, binary)
            for index, binary in enumerate(options.binary)
        ]
        ways = [Way("direct", direct), *map(stack.enter_context, relays)]
        print(f"{len(CPUS)} CPUs, {congestion_to(ways[1].address)}")
        bench = Bench(options, pool, pid, ways, topic_id)
        for row in rows:
            bench.show(*row)


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("--binary", action="append")
    parser.add_argument("--seconds", type=float, default=0.4)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--only", default="")
    options = parser.parse_args()
    options.binary = options.binary or [pathlib.Path(default_build()) / "server/rosterd"]
    sys.stdout.reconfigure(line_buffering=True)
    with (
        tempfile.TemporaryDirectory() as directory,
        concurrent.futures.ProcessPoolExecutor(CONNECTIONS + 1, FORKS) as pool,
    ):
        pool.submit(int).result()  # forks its processes before any socket is open
        ca = certificates.Authority(directory)
        certificate = ca.node(hosts=("127.0.0.1", fake_kafka.HOST))
        for name, kind in ("kafka", real_kafka), ("source", source):
            wanted = {
                security: [
                    row
                    for row in itertools.product(SUBJECTS, PLACEMENTS)
                    if re.search(options.only, ", ".join((name, security, *row)))
                ]
                for security in ("plain", "TLS")
            }
            if not any(wanted.values()):
                continue
            with kind(certificate) as broker:
                for security, rows in wanted.items():
                    if rows:
                        print(f"{name}, {security}, ", end="")
                        measure(
                            options,
                            pool,
                            broker(security == "TLS"),
                            ca if security == "TLS" else None,
                            certificate,
                            rows,
                        )


if __name__ == "__main__":
    main()
