# Real nodes in front of fake Kafka brokers. test_real_kafka.py uses a real Kafka.
integration_tests(gateway)
