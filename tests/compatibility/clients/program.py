"""What the Python client programs share: it reads arguments and commands, and writes events
(README.md).
"""

import json
import os
import queue
import ssl
import sys
import threading
import time

POLL_S = 0.1


def arguments():
    """name=value arguments as a dict."""
    return dict(argument.split("=", 1) for argument in sys.argv[1:])


def properties(args):
    """The arguments set.NAME=VALUE as {NAME: VALUE}."""
    return {
        name.removeprefix("set."): value for name, value in args.items() if name.startswith("set.")
    }


def security(args):
    """The settings for TLS and SASL, by the names that kafka-python and aiokafka share."""
    settings = {"security_protocol": args.get("security", "PLAINTEXT")}
    if "ca" in args:
        settings["ssl_context"] = ssl.create_default_context(cafile=args["ca"])
    if "certificate" in args:
        settings["ssl_context"].load_cert_chain(args["certificate"])
    if "mechanism" in args:
        settings.update(
            sasl_mechanism=args["mechanism"],
            sasl_plain_username=args["user"],
            sasl_plain_password=args["password"],
        )
    return settings


def emit(event, **fields):
    fields["wall_ms"] = time.time_ns() // 1_000_000
    sys.stdout.write(json.dumps({"event": event, **fields}) + "\n")  # one write: threads call this
    sys.stdout.flush()


def slow_waits(place):
    """Yields the seconds to sleep for as long as the application is slow in `place`: "assign",
    "revoke" or "poll". The caller sleeps, because some must not block their event loop."""
    prefix = arguments().get("slow_files")
    path = f"{prefix}.{place}"
    if prefix is None or not os.path.exists(path):
        return
    emit("slow", place=place)
    while os.path.exists(path):
        yield POLL_S
    emit("slow-over", place=place)


def listener_waits(event, partitions):
    """Reports a call of the rebalance listener, and yields like slow_waits(). The application has
    the partitions from the start of one call to the end of the other."""
    if event == "assigned":
        emit(event, partitions=names(partitions))
    if partitions:
        yield from slow_waits("assign" if event == "assigned" else "revoke")
    if event != "assigned":
        emit(event, partitions=names(partitions))


def report_listener(event, partitions):
    for seconds in listener_waits(event, partitions):
        time.sleep(seconds)


def report_record(topic, partition, offset, value):
    emit("read", partition=f"{topic}:{partition}", offset=offset, value=value.decode())
    busy_file = arguments().get("busy_file", "")
    if not os.path.exists(busy_file):
        return
    emit("busy", partition=f"{topic}:{partition}")
    while os.path.exists(busy_file):
        time.sleep(POLL_S)


def report_records(batches):
    """Reports what a poll of kafka-python or aiokafka has returned, and returns the count."""
    records = [record for batch in batches.values() for record in batch]
    for record in records:
        report_record(record.topic, record.partition, record.offset, record.value)
    return len(records)


def commands():
    """A queue of the command lines on stdin, split into words. The program ends when its stdin
    ends."""
    lines = queue.Queue()

    def read():
        for line in sys.stdin:
            lines.put(line.split())
        os._exit(0)

    threading.Thread(target=read, daemon=True).start()
    return lines


def parse_partitions(args):
    """["t:0", "t:1"] -> [("t", 0), ("t", 1)]"""
    pairs = [arg.rsplit(":", 1) for arg in args]
    return [(topic, int(partition)) for topic, partition in pairs]


def parse_offsets(args):
    """["t:0=5"] -> {("t", 0): 5}"""
    pairs = [arg.split("=") for arg in args]
    return {parse_partitions([where])[0]: int(offset) for where, offset in pairs}


def names(partitions):
    """Turns partition objects of either library into ["t:0", ...]."""
    return sorted(f"{p.topic}:{p.partition}" for p in partitions)


def failure(error, code=None):
    """An exception as it is reported: Kafka's code, if the library tells it, and the text."""
    return {"code": code, "text": f"{type(error).__name__}: {error}"}


def start(kind, args):
    """Makes the client. Some libraries connect at once, and raise an error if they cannot."""
    try:
        return kind(args)
    except Exception as error:
        emit("error", **failure(error, getattr(error, "errno", None)))
        os._exit(1)


def run(client, poll_s=POLL_S, sleep=time.sleep):
    """Polls the client and carries out commands until the program is instructed to leave."""
    lines = commands()
    polls = records = 0
    while True:
        try:
            records += client.poll(poll_s)
        except Exception as error:  # every exception that reaches an application is reported
            emit("error", **client.failure(error))
            time.sleep(POLL_S)
        polls += 1
        for seconds in slow_waits("poll"):
            sleep(seconds)
        while not lines.empty():
            command, *args = lines.get()
            if command == "leave":
                client.close()
                emit("left")
                return
            if command == "subscribe":
                client.subscribe(args)
            else:
                respond(client, command, args, polls, records)


def respond(client, command, args, polls, records):
    call_id, *args = args
    result = {"id": int(call_id)}
    try:
        if command == "commit":
            result["offsets"] = dict(arg.split("=") for arg in args)
            result["offsets"] = {name: int(o) for name, o in result["offsets"].items()}
            client.commit(parse_offsets(args))
            result.update(client.identity())
        elif command == "fetch":
            result["offsets"] = client.fetch(parse_partitions(args))
        elif command == "status":
            result.update(polls=polls, records=records, owned=client.owned(), **client.identity())
    except Exception as error:
        result["error"] = client.failure(error)
    event = {"commit": "committed", "fetch": "fetched", "status": "status"}[command]
    emit(event, **result)
