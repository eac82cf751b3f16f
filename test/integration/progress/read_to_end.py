"""read_to_end.py ADDRESS AT_ONCE TOPIC GROUP...: runs librdkafka groups at default settings.

If TOPIC is empty, each group reads the topic that has its name.
AT_ONCE groups subscribe at the same moment, and stay until all of them have reached the end of each partition. It
prints each group's records as [PARTITION, OFFSET], and the seconds that the slowest took.
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer, KafkaError

address, at_once, topic, groups = sys.argv[1], int(sys.argv[2]), sys.argv[3], sys.argv[4:]
SETTINGS = {"bootstrap.servers": address, "enable.partition.eof": True, "log_level": 0}
PATIENCE_SECONDS = 240


def read(consumer, group):
    consumer.subscribe([topic or group])
    records, ended = [], set()
    while not ended or len(ended) < len(consumer.assignment()):
        message = consumer.poll(PATIENCE_SECONDS)
        if message is None:
            raise TimeoutError(f"{group} has reached the end only in the partitions {sorted(ended)}")
        if not message.error():
            records.append([message.partition(), message.offset()])
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
        else:
            errors.add(str(message.error()))
    return sorted(records)


got, errors, seconds = [], set(), 0
with ThreadPoolExecutor(at_once) as threads:
    for first in range(0, len(groups), at_once):
        some = groups[first : first + at_once]
        consumers = [Consumer({**SETTINGS, "group.id": group}) for group in some]
        began = time.monotonic()
        got += threads.map(read, consumers, some)
        seconds = max(seconds, time.monotonic() - began)
        list(threads.map(Consumer.close, consumers))

print(json.dumps({"got": got, "errors": sorted(errors), "seconds": seconds}))
