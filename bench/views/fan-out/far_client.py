"""One load of far-broker.ts, with librdkafka. It prints a producer's MB/s, or the seconds that a new group needs."""

import json
import sys
import time
import uuid

from confluent_kafka import Consumer, Producer

load, topic, partitions, settings = sys.argv[1], sys.argv[2], int(sys.argv[3]), json.loads(sys.argv[4])
VALUE = b"x" * 1000
RECORDS = 8000
WAIT_SECONDS = 120


def produce():
    # These are the defaults of Java's producer.
    producer = Producer({**settings, "batch.size": 16384, "max.in.flight": 5})
    errors = []

    def write(count):
        for number in range(count):
            producer.produce(topic, VALUE, partition=number % partitions, on_delivery=lambda e, _: errors.append(e))
        if producer.flush(WAIT_SECONDS) > 0 or any(errors):
            sys.exit("Not all records were written.")

    write(RECORDS // 8)
    began = time.monotonic()
    write(RECORDS)
    return RECORDS * len(VALUE) / 1e6 / (time.monotonic() - began)


def start():
    began = time.monotonic()
    name = str(uuid.uuid4())
    consumer = Consumer({**settings, "group.id": name, "client.id": name, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    seen = set()
    while len(seen) < partitions:
        record = consumer.poll(WAIT_SECONDS)
        if record is None or record.error():
            sys.exit(f"Only {len(seen)} partitions had a record.")
        seen.add(record.partition())
    seconds = time.monotonic() - began
    consumer.close()
    return seconds


print({"produce": produce, "start": start}[load]())
