"""No response names an address of Kafka's, in any version of any API that a port advertises.

Each request is made from Kafka's definition, with values that lead to addresses: all brokers, their
settings, the controllers, and partitions that another broker leads. With --direct the scenario
names the APIs that tell addresses, and fails if one of those that are known for it does not.
"""

import collections

from tests.harness import wire
from tests.integration.gateway import messages
from tests.integration.gateway.testbed import expect

IS_SHORT = True
KNOWN = {
    "Produce",
    "Fetch",
    "Metadata",
    "FindCoordinator",
    "DescribeConfigs",
    "DescribeCluster",
    "DescribeQuorum",
}
ANY, BROKER, BROKER_LOGGER, NOBODY = 1, 4, 8, 777
# A broker looks whether it leads the partition before it finds that this batch is corrupt.
BATCH = bytes(8) + wire.int32(49) + bytes(4) + b"\2" + bytes(44)


def variants(api, brokers):
    """Fields for the requests of an API. The others come from fill()."""
    return {
        "ApiVersions": [{"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"}],
        "FindCoordinator": [{"KeyType": kind} for kind in (0, 1)],
        "DescribeCluster": [
            {"EndpointType": kind, "IncludeFencedBrokers": True} for kind in (1, 2)
        ],
        "DescribeConfigs": [
            {
                "IncludeSynonyms": True,
                "IncludeDocumentation": True,
                "Resources": [
                    {"ResourceType": kind, "ResourceName": str(name), "ConfigurationKeys": None}
                ],
            }
            for kind in (BROKER, BROKER_LOGGER)
            for name in ["", *brokers]
        ],
        "IncrementalAlterConfigs": [  # the reason for a rejection may quote a setting
            {
                "ValidateOnly": True,
                "Resources": [
                    {
                        "ResourceType": BROKER,
                        "ResourceName": str(name),
                        "Configs": [
                            {
                                "Name": key,
                                "ConfigOperation": 2 * (key != "listeners"),
                                "Value": "NEW://:1" if key == "listeners" else "x",
                            }
                        ],
                    }
                ],
            }
            for name in brokers
            for key in ("listeners", "listener.security.protocol.map")
        ],
        "AlterConfigs": [
            {
                "ValidateOnly": True,
                "Resources": [
                    {
                        "ResourceType": BROKER,
                        "ResourceName": str(name),
                        "Configs": [{"Name": "listeners", "Value": "NEW://:1"}],
                    }
                ],
            }
            for name in brokers
        ],
        "DescribeQuorum": [{"Topics": [{"TopicName": "__cluster_metadata"}]}],
        "DescribeAcls": [
            dict.fromkeys(
                ("ResourceTypeFilter", "PatternTypeFilter", "Operation", "PermissionType"), ANY
            )
        ],
        # These would change the cluster, which other scenarios use.
        "DeleteTopics": [{"Topics": [], "TopicNames": []}],
        "CreateAcls": [{"Creations": []}],
        "DeleteAcls": [{"Filters": []}],
        "AlterPartitionReassignments": [{"Topics": []}],
        "UpdateFeatures": [{"FeatureUpdates": []}],
        "UnregisterBroker": [{"BrokerId": NOBODY}],
        "UnregisterController": [{"ControllerId": NOBODY}],
    }.get(api, [{}])


def filler(testbed, topic, topic_id):
    def fill(field):
        name, kind = field["name"], field["type"]
        if kind == "[]string":
            return [testbed.name("key")]
        if kind.startswith("[]"):
            return [0] if kind.startswith("[]int") else [] if kind == "[]uuid" else [{}]
        if field.get("entityType") == "topicName":
            return topic
        if field.get("entityType") in ("groupId", "transactionalId") or name == "Key":
            return None if field.get("default") == "null" else testbed.name("key")
        return {"TopicId": topic_id, "Acks": 1, "Records": BATCH}.get(name)

    return fill


def texts(value):
    """All strings and numbers of a response."""
    if isinstance(value, (dict, list)):
        for part in value.values() if isinstance(value, dict) else value:
            yield from texts(part)
    else:
        yield value.decode(errors="replace") if isinstance(value, bytes) else str(value)


def probe(address, brokers, fill):
    """Yields the API and the response of each request. The response is None if the port has
    closed."""
    for row in messages.send_request(address, "ApiVersions", 0, {})["ApiKeys"]:
        api = messages.name_of(row["ApiKey"])
        known = messages.definitions()[f"{api}Request"]["validVersions"]
        for version in range(row["MinVersion"], row["MaxVersion"] + 1):
            for fields in variants(api, brokers) if messages.has(known, version) else []:
                try:
                    yield api, messages.send_request(address, api, version, fields, fill)
                except wire.ClosedError, ConnectionResetError:
                    yield api, None


def play(testbed):
    topic = testbed.create_topic("lone", 1)
    real = testbed.request("Metadata", 12, {"Topics": [{"Name": topic}]}, testbed.upstream)
    secrets = {str(row["Port"]) for row in real["Brokers"]}
    brokers = [row["NodeId"] for row in real["Brokers"]]
    fill = filler(testbed, topic, real["Topics"][0]["TopicId"])
    advertised, closing, count, moved = collections.defaultdict(set), set(), 0, set()
    for port in testbed.request("Metadata", 12, {"Topics": []})["Brokers"]:
        for api, response in probe(f"{port['Host']}:{port['Port']}", brokers, fill):
            count += 1
            if response is None:
                closing.add(api)
            elif response.get("NodeEndpoints"):
                moved.add(api)
            if found := {
                text for text in texts(response) if testbed.kafka_host in text or text in secrets
            }:
                advertised[api] |= found
    testbed.log_progress(f"{count} requests; a connection was closed after {sorted(closing)}")
    expect(moved == {"Produce", "Fetch"}, f"Only responses to {moved} have named another leader.")
    if testbed.roster:
        expect(not advertised, f"These responses name Kafka's addresses: {dict(advertised)}")
    else:
        testbed.log_progress(f"Kafka tells its addresses in responses to {sorted(advertised)}")
        expect(
            KNOWN <= set(advertised),
            f"The scenario does not see those of {KNOWN - set(advertised)}.",
        )
