import sys
from unittest import mock

from roster import _reloader


def test_no_stacks_are_collected_without_the_reloader(monkeypatch):
    monkeypatch.delitem(sys.modules, "werkzeug._reloader", raising=False)
    with mock.patch.object(sys, "_current_frames", return_value={}) as current_frames:
        assert not _reloader.is_parent()
    current_frames.assert_not_called()
