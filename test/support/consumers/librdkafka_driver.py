"""The driver for librdkafka, with one thread per consumer. See protocol.ts."""

import json
import os
import queue
import sys
import threading
import time

from confluent_kafka import OFFSET_STORED, Consumer, KafkaError, TopicPartition

output = threading.Lock()


def settings_of(options):
    stores_position = options["commits"] == "position"
    settings = {
        "bootstrap.servers": options["address"],
        "broker.address.family": "v4",
        "client.id": options["clientId"],
        # The Python binding demands a group even for assign().
        "group.id": options.get("group", "unused"),
        "group.protocol": options["protocol"],
        "enable.auto.commit": "group" in options,
        # As docs/reference/supported-systems.md advises, so that the group commits past rejected records.
        "enable.auto.offset.store": not stores_position,
        "enable.partition.eof": stores_position,
        "auto.commit.interval.ms": options["commitMs"],
        "auto.offset.reset": options["start"],
        "isolation.level": options["isolation"],
        "max.partition.fetch.bytes": options["partitionBytesMax"],
        "fetch.wait.max.ms": options["waitMs"],
        "topic.metadata.refresh.interval.ms": options["metadataMs"],
        "reconnect.backoff.max.ms": 1000,
        "check.crcs": True,
        "log_level": 0,
    }
    if options["protocol"] == "classic":
        settings["heartbeat.interval.ms"] = options["heartbeatMs"]
        settings["session.timeout.ms"] = options["sessionMs"]
    if "software" in options:
        settings["client.software.name"] = options["software"]
    if login := options.get("login"):
        settings["security.protocol"] = "SASL_SSL" if "ca" in login else "SASL_PLAINTEXT"
        if "ca" in login:
            settings["ssl.ca.location"] = login["ca"]
        for name in ("mechanism", "username", "password"):
            settings[f"sasl.{name}"] = login[name]
    return settings


def text(data):
    return None if data is None else data.decode()


def record_of(message):
    return {
        "partition": message.partition(),
        "offset": message.offset(),
        "timestamp": message.timestamp()[1],
        "key": text(message.key()),
        "value": text(message.value()),
        "headers": [[name, text(value)] for name, value in message.headers() or []],
    }


def consume(options, commands):
    def report(**content):
        with output:
            print(json.dumps({"id": options["id"], **content}), flush=True)

    topic = options["topic"]
    consumer = Consumer({**settings_of(options), "error_cb": lambda error: report(error=str(error))})
    if "assign" in options:
        offset = OFFSET_STORED if "group" in options else 0
        consumer.assign([TopicPartition(topic, partition, offset) for partition in options["assign"]])
    else:
        consumer.subscribe([topic])
    assigned, asks_at = [], 0
    while True:
        if not commands.empty():
            command = commands.get()
            if command["do"] == "close":
                break
            consumer.seek(TopicPartition(topic, command["partition"], command["offset"]))
        message = consumer.poll(0.1)
        # The answer comes from another thread, which is too slow to ask for each record.
        if time.monotonic() >= asks_at:
            asks_at = time.monotonic() + 0.05
            if (now := [one.partition for one in consumer.assignment()]) != assigned:
                assigned = now
                report(assigned=assigned)
        if message is None:
            continue
        if not message.error():
            report(record=record_of(message))
            if options["commits"] == "position":
                consumer.store_offsets(message)
        elif message.error().code() == KafkaError._PARTITION_EOF:
            consumer.store_offsets(offsets=[TopicPartition(topic, message.partition(), message.offset())])
        else:
            report(error=str(message.error()))
    consumer.close()
    report(closed=True)


def main():
    queues = {}
    for line in sys.stdin:
        command = json.loads(line)
        commands = queues.setdefault(command["id"], queue.Queue())
        if command["do"] == "open":
            threading.Thread(target=consume, args=(command, commands)).start()
        else:
            commands.put(command)
    os._exit(0)


main()
