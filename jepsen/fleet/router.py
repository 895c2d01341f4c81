"""Follows the owners of a group, and asks another node each time, also nodes that are cut off.

Beside that it looks the whole list up. It writes both into the group's journal, so that
checkers/owners.py can compare them with each other and with what the commands received.
"""

NOBODY = {"address": "-", "owner_epoch": 0}


class Router:
    def __init__(self, group):
        self.group = group
        self.path = f"groups/{group.name}/owners"
        self.version = 0
        self.owners = {}

    def ask(self, query):
        status, response = self.group.fleet.call("GET", self.path + query)
        return response if status == 200 else None

    def write(self, what, version, owners):
        for shard in self.group.shards:
            owner = owners.get(f"{self.group.topic}/{shard}") or NOBODY
            self.group.note(what, owner["address"], shard, version, owner["owner_epoch"])

    def step(self):
        """Waits briefly for a change of the owners, and then looks all of them up."""
        change = self.ask(f"?version={self.version}&wait_ms=300")
        if change:
            is_incremental = "since" in change
            if not is_incremental:
                self.owners.clear()
            self.owners.update(change["owners"])
            self.version = change["version"]
            self.write("seen", self.version, self.owners)
        listing = self.ask("")
        if listing:
            self.write("listed", listing["version"], listing["owners"])
