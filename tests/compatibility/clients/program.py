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


def run(client, poll_s=POLL_S):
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
        while not lines.empty():
            command, *args = lines.get()
            if command == "leave":
                client.close()
                emit("left")
                return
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
