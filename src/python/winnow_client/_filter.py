"""Filters, and CEL with parameters. A parameter becomes one literal, so its value can't change the expression."""

import json
import math
import operator
import re
from collections.abc import Collection, Mapping, Set, ValuesView
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from numbers import Integral
from typing import LiteralString, Self, SupportsIndex
from uuid import UUID

from ._wire import Json, exact_number, in_utc

type Scalar = bool | SupportsIndex | float | Decimal | str | bytes | UUID | date | timedelta | None

_PARAMETER = re.compile(r"\$(\w+)")
_TOKEN = re.compile(
    r"""
      //[^\r\n]*                                                      # a comment
    | [rR] (?P<raw>"{3}|'{3}|"|') .*? (?:(?P=raw)|\Z)                 # a raw string, which has no escapes
    | (?P<quote>"{3}|'{3}|"|') (?:\\.|[^\\])*? (?:(?P=quote)|\\?\Z)   # any other text, closed or not
    | \$ (?P<name>\w+)
    """,
    re.VERBOSE | re.DOTALL,
)
# A neighbour could merge with the literal: after an `r`, a string's escapes would no longer count.
_STANDS_ALONE = re.compile(r"""(?<![\w"'.])\$\w++(?!["'$]|\.\d)""")


@dataclass(frozen=True)
class Filter:
    """A filter's text in one of the service's dialects, with options such as its codec. `cel` makes one."""

    text: str
    dialect: str
    options: Mapping[str, object] = field(default_factory=dict)

    def with_options(self, **options: object) -> Self:
        """Return a copy with options such as `codec="avro"`, `fault_policy="drop"` or a view's `hide=["email"]`."""
        return replace(self, options={**self.options, **options})


def cel(expression: LiteralString, /, **parameters: Scalar | Collection[Scalar]) -> Filter:
    """Make a CEL filter in which each `$name` is a value: `cel("tenant == $name", name=name)`.

    Raises ValueError if a parameter is missing, unused or in quotes, or if CEL can't hold its value exactly.
    """
    unused = set(parameters)

    def fill(token: re.Match[str]) -> str:
        name = token["name"]
        if name is None:
            quoted = parameters.keys() & _PARAMETER.findall(token[0])
            if quoted and not token[0].startswith("//"):
                raise ValueError(f"${min(quoted)} is inside a string. Let it stand alone, without quotes.")
            return token[0]
        if not _STANDS_ALONE.match(expression, token.start()):
            raise ValueError(f"${name} touches a name, a number or a string. Let it stand alone.")
        if name not in parameters:
            raise ValueError(f"${name} has no value. Pass it as {name}=VALUE.")
        unused.discard(name)
        return _literal_of(parameters[name])

    text = _TOKEN.sub(fill, expression)
    if unused:
        name = min(unused)
        raise ValueError(f"The expression has no ${name}. If that is an option, use .with_options({name}=VALUE).")
    return Filter(text, "cel")


def members_of(filter: Filter) -> Json:
    """Return a filter as members of a request."""
    if not isinstance(filter, Filter):
        raise TypeError(f'Expected a filter such as cel("total > $least", least=900), not {type(filter).__name__}.')
    return {**filter.options, "dialect": filter.dialect, "filter_text": filter.text}


def _literal_of(value: object) -> str:
    match value:
        case Set():
            # Sorted, so that every process makes the same filter of it.
            return f"[{', '.join(sorted(map(_scalar_of, value)))}]"
        case [*items]:
            return f"[{', '.join(map(_scalar_of, items))}]"
        case ValuesView():
            return _literal_of(list(value))
        case Collection() if getattr(value, "ndim", None) == 1:
            # NumPy's and pandas' columns. Their `tolist` would turn times into integers, and a Series itself would
            # give a float32 with digits that nobody wrote.
            return _literal_of(list(getattr(value, "array", value)))
    return _scalar_of(value)


def _scalar_of(value: object) -> str:
    """Never uses the value's own `str` or `repr`, which enums and NumPy's numbers override."""
    match value:
        case None | bool():
            return json.dumps(value)
        case str():
            if re.search(r"[\ud800-\udfff]", value):
                raise ValueError("A string has an unpaired surrogate, which UTF-8 cannot encode. Remove it.")
            return json.dumps(value, ensure_ascii=False)
        case bytes():
            return 'b"' + "".join(f"\\x{byte:02x}" for byte in value) + '"'
        case UUID():
            return json.dumps(UUID.__str__(value))
        case Integral():
            return _number_of(Decimal(operator.index(value)))
        case float() | Decimal() if not math.isfinite(value):
            raise ValueError(f"A number in a filter must be finite, not {value}.")
        case float() if 2**53 <= abs(value) <= 2**64:
            # pandas makes such floats of long ids, and the filter would find a neighbour.
            raise ValueError(f"The float {value} may be an id that was rounded. Pass the exact number as an int.")
        case float():
            return json.dumps(value)
        case Decimal():
            return _number_of(value)
        case datetime():
            return f"timestamp({json.dumps(in_utc(value).isoformat())})"
        case date():
            return _scalar_of(datetime.combine(value, time(), UTC))
        case timedelta():
            return f'duration("{value // timedelta(microseconds=1):d}us")'
        case _ if type(value).__module__ == "numpy" and type(value).__name__ in ("bool", "bool_"):
            return json.dumps(bool(value))
    raise TypeError(
        "A parameter must be None, a bool, a number, a str, bytes, a UUID, a date, a datetime with a time zone, "
        "a timedelta, or a list, set or column of those. "
        f"Convert this {type(value).__module__}.{type(value).__name__}."
    )


def _number_of(number: Decimal) -> str:
    if number == number.to_integral_value():
        if -(2**63) <= number < 2**64:
            return f"{int(number)}u" if number >= 2**63 else str(int(number))
    elif isinstance(exact_number(str(number)), float):
        return repr(float(number))
    raise ValueError(f"CEL would round {number}. Its integers have 64 bits, and its fractions about 15 digits.")
