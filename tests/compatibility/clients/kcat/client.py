"""A member of a group by kcat: runs `kcat -G` and reports what it prints about its assignment.

kcat commits only what it has consumed, so it cannot commit or fetch on command here.
"""

import re
import signal
import subprocess
import sys
import threading

from tests.compatibility.clients.program import arguments, commands, emit, properties, report_record

# % Group g rebalanced (memberid m): assigned: t [0], t [1]
REBALANCED = re.compile(r"% Group \S+ rebalanced \(memberid (\S*)\): (assigned|revoked):?(.*)")
# % Group g rebalanced: incremental revoke of 1 partition(s) (memberid m, COOPERATIVE ...): t [0]
INCREMENT = re.compile(
    r"% Group \S+ rebalanced: incremental (assignment|revoke) of \d+"
    r" partition\(s\) \(memberid (\S*), [^)]*\):(.*)"
)
# kcat prints each lost connection. librdkafka passes these on only for information, and connects
# again.
CONNECTION_LOST = "Local: Broker transport failure"
PARTITION = re.compile(r"(\S+) \[(\d+)\]")


class Kcat:
    def __init__(self, args):
        settings = {"client.id": args["client"], **properties(args)}
        if args.get("protocol") == "consumer":
            settings["group.protocol"] = "consumer"
        else:
            settings |= {
                "session.timeout.ms": args["session_ms"],
                "heartbeat.interval.ms": args["heartbeat_ms"],
            }
        if "instance" in args:
            settings["group.instance.id"] = args["instance"]
        if "metadata_ms" in args:
            settings["topic.metadata.refresh.interval.ms"] = args["metadata_ms"]
        options = [arg for name, value in settings.items() for arg in ("-X", f"{name}={value}")]
        topics = [args["pattern"]] if "pattern" in args else args["topics"].split(",")
        self.owned, self.lines = [], 0
        self.process = subprocess.Popen(
            [
                "kcat",
                "-b",
                args["bootstrap"],
                "-G",
                args["group"],
                "-u",
                "-f",
                "%t %p %o %s\n",
                *options,
                *topics,
            ],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            text=True,
        )
        for reader in self.read, self.read_records:
            threading.Thread(target=reader, daemon=True).start()

    def read_records(self):
        for line in self.process.stdout:
            topic, partition, offset, value = line.split()
            report_record(topic, partition, int(offset), value.encode())

    def read(self):
        for line in self.process.stderr:
            self.lines += 1
            print(line, end="", file=sys.stderr, flush=True)
            if found := REBALANCED.match(line):
                member, event, rest = found.groups()
                self.report(member, event == "assigned", rest, is_full=True)
            elif found := INCREMENT.match(line):
                what, member, rest = found.groups()
                self.report(member, what == "assignment", rest, is_full=False)
            elif "ERROR" in line and CONNECTION_LOST not in line:
                emit("error", code=None, text=line.strip())

    def report(self, member, is_assigned, rest, is_full):
        partitions = sorted(f"{topic}:{p}" for topic, p in PARTITION.findall(rest))
        kept = set() if is_full else set(self.owned).difference(partitions)
        self.owned = sorted(kept.union(partitions) if is_assigned else kept)
        emit("assigned" if is_assigned else "revoked", partitions=partitions, member_id=member)

    def leave(self):
        self.process.send_signal(signal.SIGTERM)
        self.process.wait()


def main():
    kcat = Kcat(arguments())
    version = subprocess.run(["kcat", "-V"], capture_output=True, text=True, check=True).stdout
    own, library = re.search(r"Version (\S+) \(.*librdkafka (\S+)", version).groups()
    emit("ready", library=f"kcat {own}, librdkafka {library}")
    lines = commands()
    while True:
        command, *args = lines.get()
        if command == "leave":
            kcat.leave()
            emit("left")
            return
        emit("status", id=int(args[0]), owned=kcat.owned, polls=kcat.lines, records=0)


main()
