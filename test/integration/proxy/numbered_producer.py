"""Writes 0, 1, 2 and so on to each partition until its input ends, and prints how many numbers that were."""

import json
import select
import sys

from confluent_kafka import Producer

topic, partitions, settings = sys.argv[1], int(sys.argv[2]), json.loads(sys.argv[3])
has_transactions = "transactional.id" in settings
producer = Producer(settings)
errors = []
count = 0

if has_transactions:
    producer.init_transactions()
while not select.select([sys.stdin], [], [], 0)[0]:
    if has_transactions:
        producer.begin_transaction()
    for _ in range(8):
        for partition in range(partitions):
            producer.produce(topic, str(count), partition=partition, on_delivery=lambda error, _: errors.append(error))
        count += 1
    producer.flush()
    if has_transactions:
        producer.commit_transaction()
print(json.dumps({"count": count, "errors": [str(error) for error in errors if error]}))
