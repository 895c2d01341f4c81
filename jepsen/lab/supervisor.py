"""Starts nodes again that have ended by themselves, as a service manager would do."""

RESTART_S = 1.0


class Supervisor:
    """Knows which nodes of [lab] should run, and so whether an exit is expected. A node that ends
    by itself is started again after RESTART_S, unless it has rejected its directory."""

    def __init__(self, lab):
        self.lab = lab
        self.should_run = set()  # ids of the nodes that are restarted if they exit
        self.damaged = set()  # ids of the nodes that reject their directories
        self.ended = {}  # id -> its last process whose exit is in the history

    def record_exit(self, i):
        """Writes the exit into the history, unless it is there already. The lab's lock is held."""
        process = self.lab.processes[i]
        if self.ended.get(i) is process:
            return
        self.ended[i] = process
        code = process.returncode
        self.lab.observe(
            self.lab.names[i],
            "exited",
            status=code if code >= 0 else None,
            signal=-code if code < 0 else None,
            expected=i not in self.should_run,
        )

    def restart_exited(self):
        """The watch calls this all the time. Starts processes that have ended by themselves."""
        for i in self.lab.ids:
            with self.lab.lock:
                if i not in self.lab.processes or self.lab.is_alive(i):
                    continue
                self.record_exit(i)
                if i in self.should_run and i in self.damaged:
                    self.should_run.discard(i)
                if i in self.should_run and self.lab.watch.down_for_s(i) >= RESTART_S:
                    self.lab.spawn(i)
