"""Looks for text in the logs of a lab's nodes. watch.py turns their lines into events."""

LINE_S = 60.0


class Logs:
    """The logs of the nodes of [lab]. A restarted node appends to its log, so a caller notes the
    log's size before it acts, and passes that as [since]."""

    def __init__(self, lab):
        self.lab = lab

    def wait_line(self, i, text, since, timeout_s=LINE_S):
        """Waits until the node's log has [text] after the byte [since]."""
        self.lab.wait_until(
            lambda: self.says(i, text, since), timeout_s, f"node {i} does not say {text}"
        )

    def says(self, i, text, since=0):
        """Whether the node's log has [text] after the byte [since]."""
        with open(self.lab.log(i), "rb") as log:
            log.seek(since)
            return text.encode() in log.read()
