"""The benchmark's caller in Python. `caller.ts` describes its arguments and its output."""

import sys
import time
from pathlib import Path

from winnow_client import Segment, SegmentRecord, Winnow, cel

address, file, form, expression, records, calls = sys.argv[1:]
payloads = Path(file).read_bytes().splitlines()[: int(records)]


def call_all(winnow: Winnow) -> int:
    checksum, filters = 0, {"f": cel(expression)}
    for _ in range(int(calls)):
        if form == "store":
            segment = Segment.in_store("data", "records.ndjson")
        else:
            segment = Segment.of_records(SegmentRecord(offset, payload) for offset, payload in enumerate(payloads))
        for page in winnow.scan("bench", "records", 0, segment, filters, count=1000):
            for record in page.records:
                size = len(record.payload)
                checksum += record.offset + size + record.payload[size // 2]
    return checksum


with Winnow(address) as client:
    call_all(client)
    started = time.process_time_ns()
    total = call_all(client)
    print(time.process_time_ns() - started, total)
