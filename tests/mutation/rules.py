"""The rules of docs/internals/invariants.md. Each can be disabled by an edit of its own (2rrp in
edits.txt: rule rr, part p), and this file names the tests that fail without it. The names are
ctest's, or one of Python's tests behind the name of its file: "server.daemon
Signals.test_standing_still".
"""

import collections

# For each edit: what is missing then, and the tests that must detect it, with the most specific
# ones first.
Part = collections.namedtuple("Part", "rule what checks")

SCENARIO = "scenario."


def part(rule, what, *checks):
    return Part(rule, what, checks)


RULES = {
    2011: part(
        "R1",
        "a new leader looks at no group that nobody calls for",
        "scenario.failover.stable",
        "scenario.failover.joins",
    ),
    2012: part(
        "R1",
        "a rebalance that began under the last leader is not continued",
        "scenario.failover.joins",
    ),
    2013: part(
        "R1",
        "after a failover a generation without assignment waits forever",
        "scenario.failover.joins",
    ),
    2021: part("R2", "the record holds the first protocol alone", "scenario.failover.rejoin"),
    2022: part("R2", "the record holds one timeout", "scenario.failover.rejoin"),
    2023: part("R2", "the record holds neither client id nor host", "scenario.failover.rejoin"),
    2024: part(
        "R2",
        "the record holds no instance id",
        "scenario.failover.rejoin",
        "scenario.failover.stable",
    ),
    2031: part(
        "R3", "a join without an id outlives its connection", "scenario.classic.initial_delay"
    ),
    2032: part(
        "R3",
        "a new leader waits for members that may not know their ids",
        "scenario.failover.unlearned_ids",
    ),
    2033: part(
        "R3",
        "a member whose connection closed before it learned its id stays",
        "scenario.failover.unlearned_ids",
    ),
    2041: part(
        "R4",
        "apply does not ask whether the group is there",
        "scenario.offsets.fencing",
        "core.apply",
    ),
    2042: part(
        "R4",
        "apply does not ask whether the member is there",
        "scenario.offsets.replaced",
        "core.apply",
    ),
    2043: part(
        "R4", "apply does not ask for the generation", "scenario.offsets.fencing", "core.apply"
    ),
    2044: part("R4", "a commit to a deleted topic is acknowledged", "scenario.offsets.fencing"),
    2045: part("R4", "apply does not ask who holds the partition by now", "core.apply"),
    2051: part("R5", "offsets expire though the group has changed", "scenario.expiry.races"),
    2052: part("R5", "offsets expire though they were written again", "scenario.expiry.races"),
    2053: part(
        "R5", "a group is deleted though it is in use again", "scenario.admin.delete_groups"
    ),
    2054: part(
        "R5",
        "a shard is retired though a group went back to it",
        "core.apply",
        "scenario.shards.retired",
    ),
    2055: part(
        "R5",
        "a child is handed out though its parent is not consumed any more, or held",
        "core.apply",
    ),
    2061: part(
        "R6",
        "whoever is being removed is served meanwhile",
        "scenario.classic.pending_write",
        "scenario.classic.leave_rejected",
    ),
    2062: part("R6", "whoever is being removed joins meanwhile", "scenario.classic.leave_rejected"),
    2071: part("R7", "ids of what is gone are used again", "core.apply"),
    2072: part("R7", "a record makes a dead id a member again", "core.apply"),
    2081: part("R8", "a generation is one record, however large", "scenario.classic.chunks"),
    2082: part("R8", "chunks of an older term stay", "core.apply"),
    2083: part("R8", "chunks are not part of the hash", "core.state"),
    2084: part(
        "R8", "chunks are not part of the snapshot", "scenario.classic.chunks", "core.snapshot"
    ),
    2091: part(
        "R9",
        "the loop does not notice that it was paused",
        "server.daemon Signals.test_standing_still",
    ),
    2092: part(
        "R9", "a leader that was paused serves without a new barrier", "scenario.failover.suspended"
    ),
    2093: part("R9", "sessions end because the leader was paused", "scenario.failover.suspended"),
    2101: part(
        "R10",
        "an entry of an older term completes the first pending request",
        "scenario.failover.inflight",
    ),
    2111: part(
        "R11",
        "what is proposed has no deadline",
        "scenario.classic.timeouts",
        "scenario.offsets.fencing",
    ),
    2112: part(
        "R11", "what waits for a leader to settle has no deadline", "scenario.roles.settling"
    ),
    2113: part("R11", "what waits for a decision has no deadline", "scenario.classic.timeouts"),
    2114: part("R11", "proposals in the queue have no limit", "raftlog.unit"),
    2115: part("R11", "members are sent away while a leader settles", "scenario.roles.settling"),
    2121: part(
        "R12",
        "requests of a connection do not wait for those before",
        "server.protocol Protocol.test_pipelined_commits",
    ),
    2122: part(
        "R12",
        "responses leave as they are ready",
        "server.protocol Protocol.test_pipelined_commits",
    ),
    2123: part(
        "R12",
        "any number of requests is read ahead",
        "server.limits Limits.test_pipelined_requests",
    ),
    2131: part("R13", "a late join frees what a later one was given", "core.apply"),
    2141: part("R14", "a target comes into force whatever has changed", "core.apply"),
    2142: part("R14", "patterns are taken whatever has changed", "core.apply"),
    2151: part("R15", "two owners in one batch have one number", "core.apply"),
    2152: part("R15", "what is given up and taken back keeps its number", "core.apply"),
    2161: part("R16", "the index is the library's", "sim.kafka"),
    2162: part("R16", "the index is not in the snapshot", "sim.kafka"),
    2171: part(
        "R17", "groups change under the snapshot", "scenario.offsets.snapshot", "core.snapshot"
    ),
    2172: part(
        "R17", "topics change under the snapshot", "scenario.offsets.snapshot", "core.snapshot"
    ),
    2173: part("R17", "the snapshot does not say which ids are used", "core.snapshot"),
    2181: part("R18", "a node that lost its disk votes", "raftlog.fault.G8"),
    2182: part(
        "R18",
        "a node that lost its disk founds a cluster",
        "raftlog.unit",
        "cluster.rejoin Rejoin.test_an_emptied_node_does_not_vote_a_stale_one_in",
    ),
    2183: part("R18", "readable batches behind a bad one are a torn tail", "raftlog.unit"),
    2184: part(
        "R18",
        "what a peer remembers of a lost log is not believed",
        "raftlog.disks DisksTest.test_lost_end_is_noticed",
    ),
    2191: part("R19", "a leader stamps as its own clock says", "raftlog.unit"),
    2192: part("R19", "the clock is trusted, whatever the others' say", "raftlog.unit"),
    2201: part("R20", "each node names itself as the leader of all partitions", "local.unit"),
    2202: part("R20", "followers list offsets", "local.unit"),
    2203: part("R20", 'ListGroups says "none" while there is no leader', "scenario.roles.follower"),
    2204: part("R20", "ListGroups on a follower is an error", "scenario.roles.follower"),
    2205: part(
        "R20",
        "topic requests on a follower are not redirected to the controller",
        "scenario.roles.follower",
    ),
    2206: part("R20", "followers do not serve Fetch", "local.unit"),
    2207: part(
        "R20", "group requests do not report that there is no leader", "scenario.roles.follower"
    ),
    2211: part(
        "R21",
        "a parent counts as consumed one offset early",
        "core.apply",
        "scenario.shards.retired",
    ),
    2212: part(
        "R21",
        "children are handed out while a member holds the parent",
        "core.apply",
        "scenario.shards.ten",
    ),
    2221: part(
        "R22",
        "the node whose state is odd continues",
        "raftlog.unit",
        "raftlog.nodes NodesTest.test_diverged_node_stops",
    ),
    2231: part("R23", "an epoch ends before a majority of the next has the log", "raftlog.unit"),
    2232: part("R23", "a log without the base gets votes", "raftlog.unit"),
    2233: part("R23", "messages of other epochs are heard", "raftlog.unit"),
    2234: part("R23", "the closing entry counts as committed in the next epoch", "raftlog.unit"),
    2235: part("R23", "a snapshot may hold the closing entry", "raftlog.unit"),
    2236: part("R23", "a lone voter leads twice in one term", "raftlog.unit"),
    2237: part("R23", "a disk that has lost entries stays listed", "raftlog.unit"),
    2238: part("R23", "nodes of two clusters with one name mix their logs", "raftlog.unit"),
    2241: part("R24", "a renewal after a full poll needs no proof", "scenario.worker.renewal"),
    2242: part("R24", "a short session ends before its margin", "scenario.worker.lease_length"),
    2251: part("R25", "a delta builds on the version of a former member", "scenario.worker.late"),
    2261: part("R26", "a name is free while a member holds its shard", "scenario.names.lifecycle"),
    2262: part("R26", "a commit to a deleted shard is stored", "scenario.names.lifecycle"),
    2263: part(
        "R26", "a late commit does not prolong a number's reuse delay", "scenario.names.lifecycle"
    ),
    2264: part("R26", "a member gains a shard that is ending", "scenario.names.races"),
    2265: part("R26", "a commit to an unlisted shard is discarded", "scenario.names.sync"),
    2266: part("R26", "a sync deletes what the list lacks", "scenario.names.sync"),
    2267: part("R26", "a parent expires under a relisted child", "scenario.names.retention"),
    2268: part("R26", "a list does not keep ancestors", "scenario.names.sync_lineage"),
    2269: part("R26", "the wall clock measures the retention", "scenario.names.retention"),
    2271: part("R27", "a DENY implies what an ALLOW does", "core.request"),
    2272: part("R27", "a prefix also covers the names that it begins with", "core.request"),
    2273: part("R27", "what a principal remembers outlives a change", "scenario.access.members"),
    2274: part("R27", "a leader that settles accepts any heartbeat", "scenario.access.members"),
    2275: part("R27", "a request is denied by state that may be old", "scenario.access.members"),
    2276: part(
        "R27", "a member learns of a topic that it may not describe", "scenario.access.patterns"
    ),
    2277: part(
        "R27", "an expression without a witness matches everything", "scenario.access.patterns"
    ),
    2278: part(
        "R27",
        "a heartbeat with another worker's id needs no right on its topics",
        "scenario.access.members",
    ),
    2279: part("R27", "a node that has not caught up trusts its ACLs", "local.unit"),
    2281: part(
        "R28", "a fetch of a group that is not imported asks nobody", "scenario.cutover.import"
    ),
    2282: part("R28", "a group is imported twice", "scenario.cutover.import"),
    2283: part(
        "R28",
        "a group with members at Kafka is imported",
        "gateway.offsets Warnings.test_members_and_transactions_at_kafka_hold_it_up",
    ),
    2291: part("R29", "a release loses a commit", "scenario.cutover.mirror"),
    2292: part("R29", "a new leader does not complete the mirror", "gateway.offsets Failover"),
    2293: part(
        "R29",
        "a deleted group stays at Kafka",
        "gateway.offsets OneNode.test_deletions_reach_kafka",
    ),
    2294: part(
        "R29",
        "the mirror overwrites what a group has reached at Kafka",
        "gateway.offsets RosterDowntime",
    ),
    2295: part(
        "R29", "an outage is missed if its first leader fails at once", "scenario.cutover.outage"
    ),
    2301: part("R30", "a mark does not check its member", "scenario.cutover.transactions"),
    2302: part("R30", "a response from before a mark settles it", "scenario.cutover.transactions"),
    2303: part(
        "R30", "a partition is marked that the mirror owes", "scenario.cutover.transactions"
    ),
    2304: part(
        "R30",
        "a transaction's outcome is read where the mirror writes",
        "gateway.offsets OneNode.test_a_late_write_undoes_no_transaction",
    ),
    2305: part("R30", "a client acts for another's transactional id", "gateway.offsets Logins"),
    2306: part(
        "R30",
        "an abort brings back an offset of an earlier series",
        "gateway.offsets OneNode.test_an_abort_brings_back_no_earlier_series",
    ),
    2311: part(
        "R31", "a seek is accepted before the target reflects the pause", "scenario.seek.consumers"
    ),
    2312: part("R31", "a commit after the resume undoes a seek", "scenario.seek.classic"),
    2315: part("R31", "a seek ends earlier pauses", "scenario.seek.operation"),
    2316: part("R31", "a seek completes after its deadline", "scenario.seek.operation"),
    2317: part("R31", "a seek does not wait for the release", "scenario.seek.incidents"),
    2321: part(
        "R32",
        "an import does not wait until every node has the route",
        "gateway.moves ThreeNodes.test_a_stale_node_undoes_the_move",
    ),
    2322: part(
        "R32",
        "a move to Kafka does not wait for unanswered mirror writes",
        "gateway.moves OneNode.test_listed_group_waits_for_a_pending_write",
    ),
    2323: part(
        "R32",
        "a move removes a member that still owns partitions",
        "gateway.running_moves ThreeNodes.test_listed_group_is_moved_by_the_next_leader",
    ),
    2324: part(
        "R32",
        "a new leader does not resume a move",
        "gateway.running_moves ThreeNodes.test_listed_group_is_moved_by_the_next_leader",
    ),
    2331: part(
        "R33",
        "what Kafka denies is allowed",
        "gateway.permissions Decisions.test_commits_by_name_and_by_id",
    ),
    2332: part(
        "R33",
        "a decision of Kafka never expires",
        "gateway.permissions Expiry.test_a_change_reaches_an_open_connection",
    ),
    2341: part("R34", "a worker's join starts no topic", "scenario.worker.latest"),
    2342: part("R34", "a start replaces an offset", "core.apply"),
    2343: part("R34", "an interrupted start is not completed", "scenario.worker.latest_resumed"),
    2344: part("R34", "a group that has started at the latest expires", "scenario.worker.latest"),
    2351: part(
        "R35", "a pause for lost offsets is applied after an import", "scenario.worker.lost_offsets"
    ),
    2352: part("R35", "a late worker pauses a resumed group again", "scenario.worker.lost_offsets"),
    2353: part("R35", "a newly started worker hides the loss", "scenario.worker.lost_offsets"),
    2354: part("R35", "start offsets hide the loss", "scenario.cutover.lost_offsets"),
    2355: part("R35", "imported offsets stay provisional", "scenario.worker.lost_offsets"),
    2371: part("R37", "a node that has lost its disk confirms a read", "raftlog.unit"),
    2372: part("R37", "an old response passes for a later one", "raftlog.peer_control"),
    2373: part("R37", "a learner confirms a read", "raftlog.unit"),
    2374: part("R37", "reads never test the disks", "raftlog.unit"),
}

# One of each layer.
SHORT = (2012, 2042, 2084, 2092, 2123, 2183, 2201, 2221)


# The program of each test, by the beginning of the test's name. The longest beginning counts.
PROGRAMS = {
    SCENARIO: "run_scenarios",
    "core.apply": "test_apply",
    "core.request": "test_request",
    "core.state": "test_state",
    "core.snapshot": "test_snapshot",
    "core.snapshot.freeze": "check_freeze",
    "core.random": "sim_random",
    "core.random.sliced": "sim_sliced",
    "local.unit": "test_local",
    "raftlog.unit": "test_raftlog",
    "raftlog.peer_control": "test_peer_control",
    "raftlog.sim": "raftlog_sim",
    "raftlog.fault": "raftlog_sim",
    "raftlog.nodes": "raftlog_node",
    "raftlog.disks": "raftlog_node",
    "sim.kafka": "sim",
    "server.unit": "test_server",
    "server": "rosterd",
    "cluster": "rosterd",
    "gateway": "rosterd",
}


def program_of(check):
    """The target to build for ctest's test [check]."""
    return PROGRAMS[max((start for start in PROGRAMS if check.startswith(start)), key=len)]
