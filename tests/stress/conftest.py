"""Fixtures of the stress tests."""

import resource

import pytest


@pytest.fixture(scope="session", autouse=True)
def open_files():
    """Raises the limit on open files to the hard limit, and returns it."""
    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    return limit
