"""ClickHouse's Kafka engine copies a topic into a table. It embeds librdkafka under its own name.

The program reports `ingested` whenever every partition has new rows and the engine has committed.
"""

import json
import pathlib
import time

from chdb.session import Session

from tests.compatibility.clients.program import arguments, emit, properties


def open_session(args):
    """librdkafka's properties go into the configuration file, with underscores for dots."""
    settings = {name.replace(".", "_"): value for name, value in properties(args).items()}
    elements = "".join(f"<{name}>{value}</{name}>" for name, value in settings.items())
    config = pathlib.Path(args["directory"] + ".xml")
    config.write_text(f"<clickhouse><kafka>{elements}</kafka></clickhouse>")
    return Session(f"{args['directory']}?config-file={config}")


def select(session, query):
    return json.loads(session.query(query, "JSONCompact").bytes())["data"]


def main(args):
    session = open_session(args)
    session.query(f"""
        CREATE DATABASE ingest ENGINE = Memory;
        USE ingest;
        CREATE TABLE source (value String)
            ENGINE = Kafka('{args["bootstrap"]}', '{args["topic"]}', '{args["group"]}', 'RawBLOB')
            SETTINGS kafka_flush_interval_ms = 1000;
        CREATE TABLE target (part UInt32, position UInt32) ENGINE = Memory;
        CREATE MATERIALIZED VIEW copier TO target
            AS SELECT _partition AS part, _offset AS position FROM source""")

    reported_ends, reported_commits = {}, None
    while True:
        time.sleep(1)
        ends = dict(select(session, "SELECT part, max(position) FROM target GROUP BY part"))
        commits = select(session, "SELECT num_commits FROM system.kafka_consumers")
        advanced = [part for part, end in ends.items() if end != reported_ends.get(part)]
        if len(advanced) < int(args["partitions"]) or commits == reported_commits:
            continue
        reported_ends, reported_commits = ends, commits
        [[twice]] = select(session, "SELECT count() - uniqExact(part, position) FROM target")
        emit("ingested", twice=int(twice))


if __name__ == "__main__":
    main(arguments())
