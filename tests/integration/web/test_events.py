"""The page shows the rejections and repeated warnings that the doctor lists."""

import contextlib

from tests.harness import http_api
from tests.integration.web import test_ui

pytestmark = test_ui.pytestmark


def test_rejections_and_warnings():
    with contextlib.ExitStack() as stack:
        visit = test_ui.Visit(stack, 0)
        visit.worker("early")  # its topic does not exist
        for _ in range(5):
            port = visit.cluster.admin_ports[1]
            http_api.send(port, "GET", "/node", headers={"Host": "wrong.example"})
        visit.open()
        visit.wait_for_text("[data-key='Groups that cannot start']", "not found")
        visit.open("view=nodes")
        visit.wait_for_text("[data-key='Rejected clients']", "at 127.0.0.1, group crew")
        visit.wait_for_text("[data-key='Repeated warnings']", "5 times on node 1")
        visit.check_layout()
