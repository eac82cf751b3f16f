"""The reader for Python's libraries: reader.py LIBRARY ADDRESS TOPICS GROUP [NAME=VALUE ...]. See ../reader.ts."""

import asyncio
import logging
import signal
import sys
import threading

library, address, names, group, *settings = sys.argv[1:]
topics = names.split(",")
ending = threading.Event()


def show(topic, partition, offset, value):
    print(topic, partition, offset, (value or b"").decode(), flush=True)


def read_confluent():
    from confluent_kafka import Consumer

    own = {"bootstrap.servers": address, "group.id": group, "auto.offset.reset": "earliest"}
    consumer = Consumer({**own, **dict(setting.split("=", 1) for setting in settings)}, logger=logging.getLogger())
    consumer.subscribe(topics)
    while not ending.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            logging.error(message.error())
        else:
            show(message.topic(), message.partition(), message.offset(), message.value())
    consumer.close()


def show_batches(batches):
    for messages in batches.values():
        for message in messages:
            show(message.topic, message.partition, message.offset, message.value)


def read_kafka_python():
    from kafka import KafkaConsumer, __version__
    from kafka.errors import KafkaConnectionError

    # If 3.0 finds no coordinator, it asks for metadata, and `poll` raises a failure of that request. A broker's
    # restart has the same effect. The guide says to poll again.
    passing = KafkaConnectionError if __version__.startswith("3.") else ()
    consumer = KafkaConsumer(*topics, bootstrap_servers=address, group_id=group, auto_offset_reset="earliest")
    while not ending.is_set():
        try:
            show_batches(consumer.poll(500))
        except passing as error:
            logging.error(error)
    consumer.close()


async def read_aiokafka():
    from aiokafka import AIOKafkaConsumer

    consumer = AIOKafkaConsumer(*topics, bootstrap_servers=address, group_id=group, auto_offset_reset="earliest")
    async with consumer:
        while not ending.is_set():
            show_batches(await consumer.getmany(timeout_ms=500))


logging.basicConfig(level=logging.ERROR)
signal.signal(signal.SIGTERM, lambda *_: ending.set())
readers = {
    "confluent-kafka": read_confluent,
    "kafka-python": read_kafka_python,
    "aiokafka": lambda: asyncio.run(read_aiokafka()),
}
readers[library]()
