"""Where a build has the programs that a lab runs."""

import pathlib


class Programs:
    """The programs of one build."""

    def __init__(self, build, rosterd=None, rosterctl=None):
        build = pathlib.Path(build).resolve()
        self.rosterd = pathlib.Path(rosterd or build / "server/rosterd").resolve()
        self.rosterctl = pathlib.Path(rosterctl or build / "server/rosterctl").resolve()
        self.shard_command = build / "jepsen/shard_command"
        self.chaosnet = build / "jepsen/chaosnet"
        self.lossfs = build / "jepsen/disk/lossfs"
        self.logdump = build / "jepsen/logdump/logdump"

    def missing(self):
        return [str(path) for path in vars(self).values() if not path.exists()]
