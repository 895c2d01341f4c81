"""pytest applies a conftest.py only to its own folder, so this one imports the shared one."""

from tests.conftest import (  # noqa: F401
    cluster_cleanup,
    pytest_collection_modifyitems,
    pytest_runtest_makereport,
)
