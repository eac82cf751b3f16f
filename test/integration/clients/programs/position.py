"""Reads a topic of one partition with librdkafka: position.py ADDRESS TOPIC GROUP RECORDS_MAX [NAME=VALUE ...].

It closes after RECORDS_MAX records or at the end of the partition, and prints their offsets and its position as JSON.
"""

import json
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

address, topic, group, records_max, *pairs = sys.argv[1:]
settings = dict(pair.split("=", 1) for pair in pairs)
own = {"bootstrap.servers": address, "group.id": group, "auto.offset.reset": "earliest", "enable.partition.eof": True}
consumer = Consumer(own | settings)
consumer.subscribe([topic])
offsets = []
while len(offsets) < int(records_max):
    message = consumer.poll()
    if error := message.error():
        if error.code() == KafkaError._PARTITION_EOF:
            break
        raise KafkaException(error)
    offsets.append(message.offset())
    if settings.get("enable.auto.offset.store") == "false":
        consumer.store_offsets(message)
[partition] = consumer.position([TopicPartition(topic, 0)])
consumer.close()
print(json.dumps({"offsets": offsets, "position": partition.offset}))
