"""Uses the clients that test_tools.py has generated: use_clients.py ADMIN_URL WORKERS_URL."""

import io
import sys
import uuid

import admin
import workers
from admin.api.default import get_backup, restore_backup
from admin.types import File
from workers.api.default import list_owners, send_heartbeat
from workers.models import Heartbeat


def join_and_route(client):
    secret = uuid.uuid4()
    version, shards = 0, {}
    while not shards:
        body = Heartbeat(
            version=version, topics=["jobs"], session_timeout_ms=600_000, address="h:80"
        )
        assignment = send_heartbeat.sync("g", secret, client=client, body=body)
        version = assignment.version
        shards = assignment.shards.additional_properties if assignment.shards else {}

    found = list_owners.sync("g", client=client)
    assert found.cluster == assignment.cluster, found
    assert found.owners["jobs/0"].address == "h:80", found


def download_and_upload_a_backup(client):
    content = get_backup.sync(client=client).payload.read()
    assert content
    # Only an empty node takes a backup.
    rejection = restore_backup.sync(client=client, body=File(io.BytesIO(content)))
    assert rejection.error == "OPERATION_NOT_ATTEMPTED", rejection


admin_url, workers_url = sys.argv[1:]
join_and_route(workers.Client(workers_url, raise_on_unexpected_status=True))
download_and_upload_a_backup(admin.Client(admin_url, raise_on_unexpected_status=True))
