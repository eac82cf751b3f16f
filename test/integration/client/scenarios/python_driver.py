"""The driver program for the Python client. driver.ts has its rules."""

import json
import os
import signal
import sys
import threading

from winnow_client import Winnow, WinnowError, cel


def report(kind, value):
    # Unlike print, this is safe in a signal handler.
    os.write(sys.stdout.fileno(), f"{json.dumps([kind, value])}\n".encode())


def on_sigterm(stop):
    def handler(*_):
        stop()
        report("signals", "SIGTERM")

    signal.signal(signal.SIGTERM, handler)


def report_change(change):
    report("changes", change.kind)


def handle(record):
    report("records", f"{record.partition}@{record.offset}" if record.key else record.json()["name"])
    sys.stdin.readline()


def consume(group, task):
    with group.consumer(
        lease_seconds=task["leaseMs"] / 1000,
        max_poll_interval_seconds=task["maxPollIntervalMs"] / 1000 if "maxPollIntervalMs" in task else None,
        on_give_up=lambda partitions: report("given_up", partitions),
        on_rejoin=report_change,
        on_partition_error=lambda error, _: report("errors", error.code),
    ) as consumer:
        on_sigterm(consumer.stop)
        consumer.run(handle)


def reporting_errors(call, *arguments, **options):
    try:
        return call(*arguments, **options)
    except WinnowError as error:
        report("errors", error.code)
        return None


def read(group, task):
    stopping = threading.Event()
    on_sigterm(stopping.set)
    share = (
        {"partitions": task["partitions"]}
        if "partitions" in task
        else {"join": True, "lease_seconds": task["leaseMs"] / 1000}
    )
    with group.reader(**share, on_rejoin=report_change) as reader:
        while not stopping.is_set():
            for record in reporting_errors(reader.poll, timeout=0.1) or []:
                handle(record)
                if record.json()["name"] != "ajar":
                    reporting_errors(reader.ack, record)


def administer(topic):
    group = None
    for line in sys.stdin:
        result = None
        try:
            match json.loads(line):
                case ["create", text, operation_id]:
                    result = topic.group("g").create(cel(text), operation_id=operation_id)["identity"]["group_id"]
                    group = topic.group_by_id(result)
                case ["revise", expected, text]:
                    result = group.revise(expected, cel(text))["revision"]
                case ["revisions"]:
                    result = [one["revision"] for one in group.revisions()]
                case ["pause", revision]:
                    group.pause(revision)
                case ["resume", revision]:
                    group.resume(revision)
                case ["release"]:
                    group.release()
                case ["delete"]:
                    group.delete_filter()
            report("results", result)
        except WinnowError as error:
            report("errors", error.code)


def report_pause(error):
    if error.code == "revision_disabled":
        report("errors", error.code)


def main():
    task = json.loads(sys.argv[1])
    winnow = Winnow(task["address"], on_retry=report_pause, on_skipped=lambda skipped: report("skipped", skipped.count))
    topic = winnow.topic(task["stream"], task["topic"], broker="main")
    match task["role"]:
        case "admin":
            administer(topic)
        case "consumer":
            consume(topic.group("g"), task)
        case "reader":
            read(topic.group("g"), task)


main()
