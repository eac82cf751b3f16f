"""The client takes the values of NumPy and pandas. install.release.test.ts runs this, because only it has them."""

import sys
from datetime import date
from uuid import UUID

import numpy
import pandas

from winnow_client import Winnow, cel


def literal_of(value):
    try:
        return cel("$v", v=value).text
    except TypeError, ValueError:
        return "refused"


def check_values():
    table = pandas.DataFrame({"id": [2**63 - 1, 2, 2], "name": ["a", 'b"', "a"]}, index=[7, 8, 9])
    times = pandas.to_datetime(["2026-01-31T08:00:00"])
    for value, literal in [
        (table["id"], "[9223372036854775807, 2, 2]"),
        (table["id"].unique(), "[9223372036854775807, 2]"),
        (table["id"].max(), "9223372036854775807"),
        (table["name"].unique(), r'["a", "b\""]'),
        (table["name"].astype("category"), r'["a", "b\"", "a"]'),
        (table.index, "[7, 8, 9]"),
        (table["id"] == 2, "[false, true, true]"),
        (numpy.array([19.99]), "[19.99]"),
        (numpy.array([]), "[]"),
        (pandas.Series([UUID(int=1)]), '["00000000-0000-0000-0000-000000000001"]'),
        (times.tz_localize("UTC"), '[timestamp("2026-01-31T08:00:00+00:00")]'),
        (times.date, literal_of([date(2026, 1, 31)])),
        # Each of these would become other values than its owner means.
        (table, "refused"),
        (table.to_numpy(), "refused"),
        (times, "refused"),
        (times.as_unit("ns").to_numpy(), "refused"),
        (numpy.timedelta64(5, "ns"), "refused"),
        (pandas.NaT, "refused"),
        (pandas.Series([1, None]), "refused"),
        (pandas.Series([1, None], dtype="Int64"), "refused"),
        (pandas.Series([19.99], dtype="float32"), "refused"),
    ]:
        assert literal_of(value) == literal, (value, literal_of(value))


def check_arguments():
    changes = Winnow(sys.argv[1]).topic("kafka", "changes", broker="kafka")
    search = changes.search(cel("true"), partitions=numpy.array([0]), limit=numpy.int64(2))
    assert [match["offset"] for match in search] == [0, 1]
    group = changes.group("numpy")
    group.create(cel("true"))
    group.reset(numpy.int64(0), numpy.int64(3))
    with group.reader(numpy.array([0])) as reader:
        assert reader.poll(timeout=30)[0].offset == 3


check_values()
check_arguments()
