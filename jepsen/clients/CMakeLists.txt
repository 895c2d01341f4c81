# The tests of the test client, and of the code that runs client programs. They need neither a node nor
# a client.
python_test(jepsen.client unit ../workloads)
python_test(jepsen.programs unit test_program.py)
