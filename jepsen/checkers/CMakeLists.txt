# The tests of the checkers, and of the code that puts a node's log together for them. They need
# neither Go nor a node.
python_test(jepsen.checkers unit .)
python_test(jepsen.archive unit ../lab)
