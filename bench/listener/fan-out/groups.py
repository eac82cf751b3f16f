"""Runs a group of librdkafka for each topic. Prints "TOPIC VALUE" for a record, and "TOPIC assigned" for a rebalance.

Usage: groups.py SETTINGS_AS_JSON TOPIC...
"""

import json
import sys
import time

from confluent_kafka import Consumer


def subscribe(topic):
    consumer = Consumer({**json.loads(sys.argv[1]), "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic], on_assign=lambda *_: print(topic, "assigned"))
    return consumer


consumers = [subscribe(topic) for topic in sys.argv[2:]]
while True:
    for consumer in consumers:
        for message in consumer.consume(100, 0):
            if message.error():
                print(message.error(), file=sys.stderr)
            else:
                print(message.topic(), message.value().decode())
    sys.stdout.flush()
    time.sleep(0.1)
