"""Reads partition 0, and prints the offsets and the longest throttle time. Arguments: ADDRESS TOPIC COUNT."""

import json
import sys
import time

from confluent_kafka import Consumer, TopicPartition

address, topic, count = sys.argv[1:]
events, offsets = [], []
consumer = Consumer({"bootstrap.servers": address, "group.id": topic, "throttle_cb": events.append})
start = time.monotonic()
consumer.assign([TopicPartition(topic, 0, 0)])
while len(offsets) < int(count):
    record = consumer.poll(1)
    if record is not None:
        offsets.append(record.offset())
longest = max((event.throttle_time for event in events), default=0)
print(json.dumps({"offsets": offsets, "seconds": time.monotonic() - start, "throttleMs": 1000 * longest}))
consumer.close()
