"""Java clients produce and consume real records through a GatewayLab, while their groups move
between Kafka and Roster.

Moves are requested all the time, whatever the members do, so they race with joins, commits and
transactions. The clients (Records.java) and the moves share one journal for checkers/delivery.py.
"""

import concurrent.futures
import itertools
import pathlib
import random
import subprocess
import threading
import time

from jepsen.lab.lab import ADMIN_PORT
from tests.harness import brokers, timing

HERE = pathlib.Path(__file__).resolve().parent
CLASSES = HERE.parents[1] / ".build/jepsen-records"
GROUPS = [
    f"records-{kind}-{protocol}"
    for kind in ("plain", "running", "transactional")
    for protocol in ("classic", "consumer")
]
WAIT_S = 180 * timing.TIMEOUT_FACTOR
RETRY_S = 0.5
STAY_S = (1, 10)  # between two moves of a group


def prepare():
    """Installs Kafka, which needs a network, and compiles the clients."""
    brokers.install()
    sources = list(HERE.glob("*.java"))
    main = CLASSES / "Records.class"
    last_change = max(path.stat().st_mtime for path in sources)
    if not main.exists() or main.stat().st_mtime < last_change:
        subprocess.run(
            [
                "javac",
                "-J-XX:TieredStopAtLevel=1",
                "-proc:none",
                "-d",
                CLASSES,
                "-cp",
                f"{brokers.JARS}/*",
                *sources,
            ],
            check=True,
        )


class Records:
    """The constructor returns when every group has committed."""

    def __init__(self, lab, seed, out):
        self.lab = lab
        self.seed = seed
        self.is_calm = threading.Event()
        folder = out / "records"
        folder.mkdir()
        self.journal, settings = folder / "journal", folder / "client.properties"
        self.journal.touch()
        settings.write_text(
            "".join(f"{key}={value}\n" for key, value in lab.client_settings().items())
        )
        command = brokers.java("Records", settings, self.journal, seed, *GROUPS, classes=[CLASSES])
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                lab.client_command(lab.client_places[0], command),
                stdin=subprocess.PIPE,
                stdout=log,
                stderr=log,
            )
        self.wait_first_commits(folder / "log")
        pool = concurrent.futures.ThreadPoolExecutor(len(GROUPS))
        self.movers = [pool.submit(self.keep_moving, group) for group in GROUPS]

    def wait_first_commits(self, log_path):
        problem = f"not every group commits without faults; see {log_path}"

        def have_all_committed():
            journal = self.journal.read_text()
            if all(f" committed {group} " in journal for group in GROUPS):
                return True
            if self.process.poll() is not None:
                raise RuntimeError(problem)
            return False

        timing.wait_until(
            have_all_committed, WAIT_S, problem, interval_s=RETRY_S, factor=1, error=RuntimeError
        )

    def keep_moving(self, group):
        """Repeats each move until it succeeds, or the clients have exited."""
        rng = random.Random(f"{self.seed}/{group}")
        for to in itertools.cycle(("kafka", "roster")):
            while not self.move(group, to):
                time.sleep(RETRY_S)
                if self.process.poll() is not None or not threading.main_thread().is_alive():
                    return
            with open(self.journal, "a", encoding="ascii") as file:
                file.write(f"{time.monotonic_ns()} moved_to_{to} {group} 0 0 0\n")
            if self.is_calm.wait(rng.uniform(*STAY_S)):
                return

    def move(self, group, to):
        """Asks the node that was last seen to lead. Returns whether the group has moved."""
        status, _ = self.lab.http(
            self.lab.names[self.lab.watch.last_leader],
            ADMIN_PORT,
            "POST",
            f"gateway/groups/{group}/move",
            {"to": to, "dry_run": False},
            timeout_s=5,
        )
        return status == 200

    def calm(self):
        """Ends the input. The clients consume the rest, read all topics, and exit."""
        self.is_calm.set()
        self.process.stdin.close()

    def finish(self):
        """Waits for the clients. If they have failed or are stuck, the checker reports it."""
        try:
            self.process.wait(WAIT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()
        for mover in self.movers:
            mover.result()
