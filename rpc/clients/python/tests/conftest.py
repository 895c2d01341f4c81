import pytest

from roster.testing import Throwaway


@pytest.fixture
def node():
    with Throwaway() as started:
        yield started


@pytest.fixture
def client(node):
    """A client of a node with the shards bots/alice and bots/bob."""
    node.client.create_shards("bots", ["alice", "bob"])
    return node.client
