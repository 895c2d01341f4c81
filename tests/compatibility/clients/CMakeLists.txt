# The tests of the checker and its helpers. They need neither a node nor a client.
python_test(clients.checker unit .)
