# Random sequences of operations on a node, checked against a reference model.
integration_tests(model)
