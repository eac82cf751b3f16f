"""Runs steps with Iggy's own Python client, and prints a JSON list of their results.

The argument is a connection string. Standard input has a JSON list of steps, each a name and its arguments.
"""

import asyncio
import json
import os
import struct
import sys

import apache_iggy as iggy

KINDS = {"string": "String", "bool": "Bool", "i64": "Int64", "u8": "UnsignedInt8", "f64": "Float64"}

# The release 0.8.0 shows no headers, origin times, lists of topics or partitions.
IS_BASIC = not hasattr(iggy, "HeaderKey")


def name(text):
    return bytes([len(text.encode())]) + text.encode()


def place(stream, topic):
    return b"\2" + name(stream) + b"\2" + name(topic)


def message(record):
    headers = {
        iggy.HeaderKey.String(key): getattr(iggy.HeaderValue, KINDS[kind])(value)
        for key, kind, value in record.get("headers", [])
    }
    return iggy.SendMessage(record["payload"], user_headers=headers or None)


def shown(record):
    headers = {} if IS_BASIC else record.user_headers() or {}
    return {
        "offset": record.offset(),
        "id": str(record.id()),
        "timestamp": record.timestamp(),
        "origin_timestamp": None if IS_BASIC else record.origin_timestamp(),
        "checksum": str(record.checksum()),
        "payload": record.payload().decode(),
        "headers": sorted(f"{key!r} {value!r}" for key, value in headers.items()),
    }


class Steps:
    def __init__(self, client):
        self.client = client

    async def create_stream(self, stream):
        await self.client.create_stream(stream)

    async def create_topic(self, stream, topic, partitions, options):
        await self.client.create_topic(stream, topic, partitions, **options)

    async def delete_stream(self, stream):
        await self.client.send_binary_request(203, b"\2" + name(stream))

    async def delete_segments(self, stream, topic, partition):
        """Deletes the oldest one."""
        before = await self.count(stream, topic)
        await self.client.send_binary_request(503, place(stream, topic) + struct.pack("<II", partition, 1))
        await self.until_fewer(stream, topic, before)

    async def purge(self, stream, topic):
        await self.client.purge_topic(stream, topic)
        await self.until_fewer(stream, topic, 1)

    async def flush(self, stream, topic, partition):
        await self.client.send_binary_request(102, place(stream, topic) + struct.pack("<IB", partition, 1))

    async def count(self, stream, topic):
        return (await self.client.get_topic(stream, topic)).messages_count

    async def until_fewer(self, stream, topic, count):
        """0.9 deletes records after it has answered, at its next round of a second."""
        while await self.count(stream, topic) >= count:
            await asyncio.sleep(0.1)
        await asyncio.sleep(1.5)

    async def send(self, stream, topic, partition, records):
        await self.client.send_messages(stream, topic, partition, [message(record) for record in records])

    async def create_reader(self, user, password):
        permissions = iggy.Permissions(iggy.GlobalPermissions(read_streams=True))
        await self.client.create_user(user, password, permissions=permissions)

    async def create_token(self):
        reply = await self.client.send_binary_request(42, name("winnow") + struct.pack("<Q", 2**64 - 1))
        return reply[1:].decode()

    async def poll(self, stream, topic, partition, start, values, count):
        strategy = getattr(iggy.PollingStrategy, start)(*values)
        # The release 0.9.0 takes a consumer.
        who = {"consumer": iggy.Consumer.Single(0)} if hasattr(iggy, "Consumer") else {}
        records = await self.client.poll_messages(
            stream, topic, partition_id=partition, polling_strategy=strategy, count=count, auto_commit=False, **who
        )
        return [shown(record) for record in records]

    async def topics(self, stream):
        if IS_BASIC:
            return None
        return [[one.name, one.partitions_count, one.messages_count] for one in await self.client.get_topics(stream)]

    async def partitions(self, stream, topic):
        found = await self.client.get_topic(stream, topic)
        if IS_BASIC:
            return found and [found.name, found.partitions_count, found.messages_count]
        return found and [[one.id, one.current_offset, one.messages_count] for one in found.partitions]


async def main():
    client = iggy.IggyClient.from_connection_string(sys.argv[1])
    await client.connect()
    steps = Steps(client)
    print(json.dumps([await getattr(steps, step)(*arguments) for step, *arguments in json.load(sys.stdin)]), flush=True)
    # The client's threads may abort an interpreter that shuts down in order.
    os._exit(0)


asyncio.run(main())
