"""The reader for Python's libraries: reader.py LIBRARY ADDRESS TOPICS GROUP [NAME=VALUE ...]. See ../reader.ts."""

import asyncio
import base64
import json
import logging
import os
import signal
import sys
import threading

library, address, names, group, *settings = sys.argv[1:]
topics = names.split(",")
mechanism, user, secret, ca = (os.environ.get(f"READER_{name}") for name in ("MECHANISM", "USER", "SECRET", "CA"))
ending = threading.Event()


def show(topic, partition, offset, value):
    print(topic, partition, offset, (value or b"").decode(), flush=True)


def confluent_security():
    security = {"security.protocol": ("SASL_" if mechanism else "") + ("SSL" if ca else "PLAINTEXT")}
    if ca:
        security["ssl.ca.location"] = ca
    if mechanism:
        security["sasl.mechanism"] = mechanism
    if mechanism == "OAUTHBEARER":
        security |= {"enable.sasl.oauthbearer.unsecure.jwt": True, "sasl.oauthbearer.config": f"principal={user}"}
    elif mechanism:
        security |= {"sasl.username": user, "sasl.password": secret}
    return security


def read_confluent(value_of=lambda message: message.value()):
    from confluent_kafka import Consumer

    own = {"bootstrap.servers": address, "group.id": group, "auto.offset.reset": "earliest", **confluent_security()}
    consumer = Consumer({**own, **dict(setting.split("=", 1) for setting in settings)}, logger=logging.getLogger())
    consumer.subscribe(topics)
    while not ending.is_set():
        message = consumer.poll(0.5)
        if message is None:
            continue
        if message.error():
            logging.error(message.error())
        else:
            show(message.topic(), message.partition(), message.offset(), value_of(message))
    consumer.close()


def read_with_registry():
    """Shows a record's key, value and headers as JSON. The end of a topic's name chooses its deserializer.

    READER_REGISTRY is the registry's URL. READER_PROTO is the descriptor of a .proto file, in base64.
    """
    from confluent_kafka.schema_registry import SchemaRegistryClient
    from confluent_kafka.schema_registry.avro import AvroDeserializer
    from confluent_kafka.schema_registry.json_schema import JSONDeserializer
    from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer
    from confluent_kafka.serialization import MessageField, SerializationContext, StringDeserializer
    from google.protobuf import descriptor_pb2, json_format, message_factory

    registry = SchemaRegistryClient({"url": os.environ["READER_REGISTRY"]})
    file = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(os.environ["READER_PROTO"]))
    [message_class] = message_factory.GetMessages([file]).values()
    protobuf = ProtobufDeserializer(message_class)
    text = StringDeserializer()
    deserializers = {
        "avro": AvroDeserializer(registry),
        "protobuf": lambda data, context: json_format.MessageToDict(protobuf(data, context)),
        "jsonschema": JSONDeserializer(None, schema_registry_client=registry),
    }

    def value_of(message):
        deserialize = deserializers.get(message.topic().split("-")[-1], text)
        context = SerializationContext(message.topic(), MessageField.VALUE, message.headers())
        headers = [[name, text(value)] for name, value in message.headers() or []]
        record = {"key": text(message.key()), "value": deserialize(message.value(), context), "headers": headers}
        return json.dumps(record, separators=(",", ":")).encode()

    read_confluent(value_of)


def show_batches(batches):
    for messages in batches.values():
        for message in messages:
            show(message.topic, message.partition, message.offset, message.value)


def python_options(make_token_provider):
    """kafka-python and aiokafka have the same options, but each has its own class for tokens."""
    start = "latest" if "auto.offset.reset=latest" in settings else "earliest"
    options = {"bootstrap_servers": address, "group_id": group, "auto_offset_reset": start}
    if mechanism:
        options |= {"security_protocol": "SASL_PLAINTEXT", "sasl_mechanism": mechanism}
    if mechanism == "OAUTHBEARER":
        options["sasl_oauth_token_provider"] = make_token_provider()
    elif mechanism:
        options |= {"sasl_plain_username": user, "sasl_plain_password": secret}
    return options


def kafka_python_tokens():
    from kafka.net.sasl.oauth import AbstractTokenProvider

    class Tokens(AbstractTokenProvider):
        def token(self):
            return secret

    return Tokens()


def read_kafka_python():
    from kafka import KafkaConsumer, __version__
    from kafka.errors import KafkaConnectionError

    # If 3.0 finds no coordinator, it asks for metadata, and `poll` raises a failure of that request. A broker's
    # restart has the same effect. The guide says to poll again.
    passing = KafkaConnectionError if __version__.startswith("3.") else ()
    consumer = KafkaConsumer(*topics, **python_options(kafka_python_tokens))
    while not ending.is_set():
        try:
            show_batches(consumer.poll(500))
        except passing as error:
            logging.error(error)
    consumer.close()


async def read_aiokafka():
    from aiokafka import AIOKafkaConsumer
    from aiokafka.abc import AbstractTokenProvider

    class Tokens(AbstractTokenProvider):
        async def token(self):
            return secret

    consumer = AIOKafkaConsumer(*topics, **python_options(Tokens))
    async with consumer:
        while not ending.is_set():
            show_batches(await consumer.getmany(timeout_ms=500))


logging.basicConfig(level=logging.ERROR)
signal.signal(signal.SIGTERM, lambda *_: ending.set())
readers = {
    "confluent-kafka": read_confluent,
    "confluent-registry": read_with_registry,
    "kafka-python": read_kafka_python,
    "aiokafka": lambda: asyncio.run(read_aiokafka()),
}
readers[library]()
