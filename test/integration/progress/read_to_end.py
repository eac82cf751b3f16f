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
ROUND_SECONDS = 0.05
CLOSED_AT_ONCE = 32


def read(consumers):
    """Polls all consumers in turn. With a thread for each, the fight for the GIL would starve the whole machine."""
    records, ended = {group: [] for group in consumers}, {group: set() for group in consumers}
    waiting, deadline = list(consumers), time.monotonic() + PATIENCE_SECONDS
    while waiting:
        if time.monotonic() > deadline:
            raise TimeoutError(f"{len(waiting)} groups haven't reached the end, such as {waiting[0]}")
        for at, group in enumerate(waiting):
            while (message := consumers[group].poll(0 if at else ROUND_SECONDS)) is not None:
                if not message.error():
                    records[group].append([message.partition(), message.offset()])
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended[group].add(message.partition())
                else:
                    errors.add(str(message.error()))
        waiting = [one for one in waiting if not ended[one] or len(ended[one]) < len(consumers[one].assignment())]
    return [sorted(some) for some in records.values()]


got, errors, seconds = [], set(), 0
with ThreadPoolExecutor(CLOSED_AT_ONCE) as threads:
    for first in range(0, len(groups), at_once):
        consumers = {group: Consumer({**SETTINGS, "group.id": group}) for group in groups[first : first + at_once]}
        began = time.monotonic()
        for group, consumer in consumers.items():
            consumer.subscribe([topic or group])
        got += read(consumers)
        seconds = max(seconds, time.monotonic() - began)
        list(threads.map(Consumer.close, consumers.values()))

print(json.dumps({"got": got, "errors": sorted(errors), "seconds": seconds}))
