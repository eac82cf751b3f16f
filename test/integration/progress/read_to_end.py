"""read_to_end.py ADDRESS AT_ONCE TOPIC...: a librdkafka group for each topic, of the same name, at default settings.

AT_ONCE groups subscribe at the same moment, and stay until all of them have reached the end of each partition. It
prints each group's records as [PARTITION, OFFSET], and the seconds that the slowest took.
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError

address, at_once, topics = sys.argv[1], int(sys.argv[2]), sys.argv[3:]
SETTINGS = {"bootstrap.servers": address, "enable.partition.eof": True, "log_level": 0}
PATIENCE_SECONDS = 240


def read(consumer, topic):
    consumer.subscribe([topic])
    records, ended = [], set()
    while not ended or len(ended) < len(consumer.assignment()):
        message = consumer.poll(PATIENCE_SECONDS)
        if message is None:
            raise TimeoutError(f"{topic} has reached the end only in the partitions {sorted(ended)}")
        if not message.error():
            records.append([message.partition(), message.offset()])
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        else:
            errors.add(str(message.error()))
    return sorted(records)


got, errors, seconds = [], set(), 0
with ThreadPoolExecutor(at_once) as threads:
    for first in range(0, len(topics), at_once):
        some = topics[first : first + at_once]
        consumers = [Consumer({**SETTINGS, "group.id": topic}) for topic in some]
        began = time.monotonic()
        got += threads.map(read, consumers, some)
        seconds = max(seconds, time.monotonic() - began)
        list(threads.map(Consumer.close, consumers))

print(json.dumps({"got": got, "errors": sorted(errors), "seconds": seconds}))
