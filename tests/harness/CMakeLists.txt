# The library for tests of real nodes. These tests of the library itself need no node.
python_test(lib.consumers unit test_consumers.py)
python_test(lib.journal unit test_journal.py)
python_test(lib.pages unit test_pages.py)
python_test(lib.run unit test_run.py)
python_test(lib.runner unit test_runner.py)
python_test(lib.setup unit test_setup.py)
python_test(lib.timing unit test_timing.py)
python_test(lib.validation unit test_validation.py)
