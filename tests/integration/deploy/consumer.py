"""The application in the image of deploy/examples/consumers.yaml."""

import os
import pathlib
import signal
import sys
import time

from confluent_kafka import Consumer

token = pathlib.Path(os.environ["ROSTER_TOKEN_FILE"])
consumer = Consumer(
    {
        "bootstrap.servers": os.environ["BOOTSTRAP_SERVERS"],
        "group.id": "billing",
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": os.environ["ROSTER_CA_FILE"],
        "sasl.mechanisms": "OAUTHBEARER",
        "oauth_cb": lambda _: (token.read_text(), time.time() + 300),
    }
)
consumer.subscribe(["invoices"])
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
try:
    while True:
        consumer.poll(1)
finally:
    print(f"stopping with {len(consumer.assignment())} partitions", flush=True)
    consumer.close()
