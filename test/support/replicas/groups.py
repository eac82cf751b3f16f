"""Runs a group of librdkafka for each topic. Prints "TOPIC VALUE" for a record, and "TOPIC assigned" for a rebalance.

Usage: groups.py SETTINGS_AS_JSON TOPIC...

A group's name is "group.id" and its topic. With the setting "base", all read that topic, and select their own records.
At the end of the input, all groups leave.
"""

import ctypes
import json
import os
import select
import signal
import sys
from concurrent.futures import ThreadPoolExecutor

from confluent_kafka import Consumer

# Each group has four threads. Thousands in one process spend most of their time in the kernel's table of locks.
GROUPS_PER_PROCESS = 50
PR_SET_PDEATHSIG = 1

settings = json.loads(sys.argv[1])
base = settings.pop("base", None)


def say(file, line):
    """One write, so that the processes' lines don't mix."""
    os.write(file.fileno(), f"{line}\n".encode())


def subscribe(topic):
    consumer = Consumer({**settings, "group.id": f"{settings['group.id']}-{topic}"})
    consumer.subscribe([base or topic], on_assign=lambda *_: say(sys.stdout, f"{topic} assigned"))
    return consumer


def read(topics):
    consumers = {topic: subscribe(topic) for topic in topics}
    while not select.select([sys.stdin], [], [], 0.1)[0]:
        for topic, consumer in consumers.items():
            own = f'{{"to":"{topic}"'.encode()
            for message in consumer.consume(10_000, 0):
                if message.error():
                    say(sys.stderr, message.error())
                elif base is None or message.value().startswith(own):
                    say(sys.stdout, f"{topic} {message.value().decode()}")
    with ThreadPoolExecutor(len(consumers)) as pool:
        list(pool.map(Consumer.close, consumers.values()))


# Linux shares the cores equally between sessions. Otherwise all these threads would starve the proxy's one.
os.setsid()
starts = range(2, len(sys.argv), GROUPS_PER_PROCESS)
for start in starts:
    if os.fork() == 0:
        ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
        read(sys.argv[start : start + GROUPS_PER_PROCESS])
        sys.exit()
for _ in starts:
    os.wait()
