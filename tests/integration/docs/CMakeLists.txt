# The worked cases of the documentation.
integration_tests(docs)
