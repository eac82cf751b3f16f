"""A librdkafka group for each tenant, at default settings. All stop together, and start again after more was written.

It prints what was written for each tenant meanwhile, what each got, and how long that took.
"""

import json
import sys
import time
from concurrent.futures import ThreadPoolExecutor, wait

from confluent_kafka import Consumer, Producer

broker, address, base, *topics = sys.argv[1:]
PARTITIONS = 3
ROUNDS = 30
tenants = range(len(topics))
producer = Producer({"bootstrap.servers": broker, "compression.type": "zstd"})


def write(tenant, number, partition):
    producer.produce(base, json.dumps({"tenant": tenant, "number": number}), partition=partition)


def read(tenant, is_done):
    """On the base, a consumer picks its own records."""
    consumer = Consumer({"bootstrap.servers": address, "group.id": f"{base}-{tenant}", "log_level": 0})
    consumer.subscribe([topics[tenant]])
    got = []
    while not is_done(consumer, got) and (record := consumer.poll(60)):
        value = json.loads(record.value())
        if value["number"] is not None and (topics[tenant] != base or value["tenant"] == tenant):
            got.append([value["tenant"], value["number"]])
    consumer.close()
    return sorted(got)


def has_started(consumer, _):
    """On a view, only one partition has matches so far. The others have been fetched, but get no commit."""
    places = consumer.position(consumer.assignment())
    if base in topics:
        return len(places) > 0 and all(place.offset >= 0 for place in places)
    return len(places) > 0 and all(consumer.get_watermark_offsets(place, cached=True)[1] >= 0 for place in places)


with ThreadPoolExecutor(len(topics)) as threads:
    first = [threads.submit(read, tenant, has_started) for tenant in tenants]
    while not all(one.done() for one in first):
        for tenant in tenants:
            write(tenant, None, tenant % PARTITIONS)
        producer.flush()
        wait(first, 1)

    for number in range(ROUNDS):
        for tenant in tenants:
            write(tenant, number, number % PARTITIONS)
    producer.flush()
    began = time.monotonic()
    got = list(threads.map(lambda tenant: read(tenant, lambda _, got: len(got) == ROUNDS), tenants))

written = [[[tenant, number] for number in range(ROUNDS)] for tenant in tenants]
print(json.dumps({"written": written, "got": got, "seconds": time.monotonic() - began}))
