"""Backups to a real object store (MinIO), and a restore from it. Needs micromamba."""

import os
import pathlib
import re
import socket
import tempfile
from unittest import mock

import pytest

from tests.harness import base, s3
from tests.harness.certificates import Authority
from tests.harness.programs import UNREACHABLE, USAGE, rosterctl
from tests.harness.tokens import openssl
from tests.integration.admin.test_backup import JOB, BackupTest
from tests.integration.deploy import commands

pytestmark = pytest.mark.slow

URL = f"s3://{s3.BUCKET}/manual.backup"


class RealStore(BackupTest):
    def setUp(self):
        super().setUp()
        home = commands.conda(s3.PACKAGE)
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        authority = Authority(folder)
        pem = authority.node().pem
        openssl("x509", "-in", pem, "-out", folder / "public.crt")
        openssl("pkey", "-in", pem, "-out", folder / "private.key")
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        variables = self.enterContext(s3.serve(home, folder, address))
        self.enterContext(mock.patch.dict(os.environ, variables, AWS_CA_BUNDLE=str(authority.ca)))
        self.wait(self.is_absent, 60, "the store does not start")

    def is_absent(self):
        return "key does not exist" in rosterctl("backup", "verify", URL).stderr

    def test_restore_of_a_scheduled_backup(self):
        """It is large enough for libcurl to send it in pieces."""
        self.begin(1, partitions=200)
        for group in "abc":
            self.commit(group, {("jobs", p): (1, -1, "m" * 4000) for p in range(200)})
        self.commit("g", {JOB: 5})
        self.run_with({"backup.dir": f"s3://{s3.BUCKET}/prod/"}, 1)
        self.wait_line(1, "backup_written")
        url = re.search(r"backup_written file=(\S+)", base.log_text(self.cluster, 1))[1]
        self.commit("g", {JOB: 6})
        self.run_with({"cluster.id": self.about(url)["restore_as"]}, 1)
        self.ctl("backup", "restore", url)
        self.assertEqual(self.stored("g"), {JOB: 5})

    def test_failed_uploads_leave_nothing(self):
        self.begin(1)
        for name, value, status, reason in (
            ("AWS_SECRET_ACCESS_KEY", "wrong", UNREACHABLE, "HTTP 403: The request signature"),
            ("AWS_SESSION_TOKEN", "wrong", UNREACHABLE, "security token"),
            ("AWS_REGION", "us-west-2", UNREACHABLE, "region"),
            ("AWS_CA_BUNDLE", "", UNREACHABLE, "certificate"),
            ("AWS_ACCESS_KEY_ID", "", USAGE, "AWS_ACCESS_KEY_ID"),
            ("AWS_ENDPOINT_URL", "localhost", USAGE, "https://"),
        ):
            with mock.patch.dict(os.environ, {name: value}):
                self.assertIn(reason, self.ctl("backup", "create", URL, status=status))
        self.assertTrue(self.is_absent())
        self.ctl("backup", "create", URL)
        for url, status, reason in (
            (URL, UNREACHABLE, "already exists"),
            ("s3://other", UNREACHABLE, "name of the object"),
            ("s3://other/a", UNREACHABLE, "bucket does not exist"),
            (URL + "?acl", USAGE, "only letters"),
        ):
            self.assertIn(reason, self.ctl("backup", "create", url, status=status))
        self.assertEqual(self.about(URL)["topic_count"], 1)
