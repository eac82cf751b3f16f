"""One run of a librdkafka program. It prints the offsets that it gets, and the error that ends it."""

import json
import sys

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

address, topic, mode, settings = sys.argv[1:]
defaults = {"bootstrap.servers": address, "enable.partition.eof": True, "enable.auto.commit": False, "log_level": 0}
consumer = Consumer({**defaults, "fetch.wait.max.ms": 50, **json.loads(settings)})
ends = []


def note_end(own, given):
    ends.append(own.get_watermark_offsets(given[0], 60)[1])


def commit_in_transaction(offset):
    producer = Producer({"bootstrap.servers": address, "transactional.id": topic})
    producer.init_transactions()
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition(topic, 0, offset, "own")], consumer.consumer_group_metadata())
    producer.commit_transaction()


consumer.subscribe([topic], **({"on_assign": note_end} if mode == "up to the end" else {}))
seen = []
while True:
    record = consumer.poll(90)
    if record.error():
        if record.error().code() != KafkaError._PARTITION_EOF:
            seen.append(record.error().name())
        break
    if ends and record.offset() >= ends[-1]:
        break
    seen.append(record.offset())
    if mode == "transactions":
        commit_in_transaction(record.offset() + 1)
    else:
        consumer.commit(record, asynchronous=False)
print(json.dumps(seen))
consumer.close()
