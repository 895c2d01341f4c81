# The library for tests of real nodes. These tests of the library itself need no node.
python_test(lib.consumers unit test_consumers.py)
python_test(lib.journal unit test_journal.py)
python_test(lib.run unit test_run.py)
