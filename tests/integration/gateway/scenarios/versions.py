"""The gateway advertises each API and version of a broker, except those with a reason below."""

from tests.integration.gateway import messages
from tests.integration.gateway.testbed import expect

IS_SHORT = NEEDS_ROSTER = True
# API: the first version that is missing, and why.
MISSING = {
    "TxnOffsetCommit": (6, "it names topics by id; clients fall back to names"),
    "DescribeQuorum": (2, "it adds the controllers' addresses"),
    "DescribeTopicPartitions": (0, "it would lack Roster's topics; clients fall back to Metadata"),
    **dict.fromkeys(
        ("AddRaftVoter", "RemoveRaftVoter"), (0, "changing voters takes the controllers' addresses")
    ),
    **dict.fromkeys(
        (
            "InitializeShareGroupState",
            "ReadShareGroupState",
            "WriteShareGroupState",
            "DeleteShareGroupState",
            "ReadShareGroupStateSummary",
        ),
        (0, "only brokers send it"),
    ),
}
# Kafka before 4.0 has these, and no client since Kafka 0.11 needs them.
OBSOLETE = {
    ("OffsetCommit", 0),
    ("OffsetFetch", 0),
    ("OffsetForLeaderEpoch", 0),
    ("OffsetForLeaderEpoch", 1),
}


def versions(testbed, address):
    return {
        (messages.name_of(row["ApiKey"]), version)
        for row in testbed.request("ApiVersions", 0, {}, address)["ApiKeys"]
        for version in range(row["MinVersion"], row["MaxVersion"] + 1)
    }


def play(testbed):
    kafkas = versions(testbed, testbed.upstream)
    explained = {
        (api, version)
        for api, version in kafkas
        if (api, version) in OBSOLETE or api in MISSING and version >= MISSING[api][0]
    }
    for port in testbed.request("Metadata", 12, {"Topics": []})["Brokers"]:
        ours = versions(testbed, f"{port['Host']}:{port['Port']}")
        expect(
            kafkas - ours == explained,
            f"At {port} these do not match the reasons: {sorted((kafkas - ours) ^ explained)}",
        )
        expect(
            port["Port"] in testbed.roster.ports.values() or ours <= kafkas,
            f"The endpoint {port} advertises what Kafka lacks: {sorted(ours - kafkas)}",
        )
