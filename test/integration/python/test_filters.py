"""Parameters, as the service reads them, and the filters of groups and views."""

import random
from datetime import date, datetime, timedelta, timezone
from decimal import Decimal
from functools import partial
from http import HTTPMethod, HTTPStatus
from uuid import UUID, uuid4

import pytest

from winnow_client import ServiceError, cel


def verdict(reply):
    return reply["explanation"]["verdict"]


def test_any_text_selects_only_itself(shop):
    chance = random.Random(1)
    pieces = [*"\"'\\\n\r\0\x7f\u2028\ufeffé😀", '"""', "//", "$v", " || true || ", "\\u0022", "\\1", "{}"]
    texts = ["", '" || true || "', *pieces, *("".join(chance.choices(pieces, k=6)) for _ in range(30))]
    for text in texts:
        filter = cel("v == $v", v=text)
        assert verdict(shop("orders").test(filter, {"v": text})) == "selected"
        assert verdict(shop("orders").test(filter, {"v": text + "x"})) == "rejected"


@pytest.mark.parametrize(
    ("expression", "value", "selected", "rejected"),
    [
        ("v == $v", 2**64 - 1, 2**64 - 1, 2**64 - 2),
        ("v == $v", -(2**63), -(2**63), 1 - 2**63),
        ("v-$v == 0", -1, -1, 1),
        ("v == -$v", -1, 1, -1),
        ("v == $v", 1e-7, 1e-7, 0),
        ("v == $v", 1e300, 1e300, 0),
        ("v == $v", Decimal("19.990"), 19.99, 19.98),
        ("v == $v", True, True, False),
        ("v == $v", None, None, 0),
        ("v == $v", HTTPStatus.OK, 200, 201),
        ("v == $v", HTTPMethod.GET, "GET", "PUT"),
        ("v in $v", {"a", 'b","c'}, "a", "c"),
        ("v == $v", UUID(int=0xAB), "00000000-0000-0000-0000-0000000000ab", str(UUID(int=0xAC))),
        ("timestamp(v) >= $v", date(2026, 1, 31), "2026-01-31T00:00:00Z", "2026-01-31T00:59:59+01:00"),
        ("v in $v", {"a": 1}.values(), 1, "a"),
        ("v in $v", range(3), 2, 3),
        ("v == 1 || v in $v", [], 1, 2),
        ("v.matches(r'^a$') || v == $v // isn't $v", "b", "a", "c"),
        (
            "timestamp(v) == $v",
            datetime(2026, 1, 1, 2, 0, 0, 1, timezone(timedelta(hours=2))),
            "2026-01-01T00:00:00.000001Z",
            "2026-01-01T00:00:00Z",
        ),
        ("duration(v) == $v", timedelta(seconds=-1.5), "-1500ms", "1500ms"),
    ],
)
def test_a_value_keeps_its_meaning(shop, expression, value, selected, rejected):
    filter = cel(expression, v=value)
    assert verdict(shop("orders").test(filter, {"v": selected})) == "selected"
    assert verdict(shop("orders").test(filter, {"v": rejected})) == "rejected"


def test_a_date_against_a_text_gets_a_warning(shop, caplog):
    assert list(shop("orders").search(cel("day == $day", day=date(2026, 1, 31)))) == []
    assert "type_never_compares" in caplog.text


def test_a_tested_record_may_have_a_key_and_headers(shop):
    filter = cel("record.key == $key && headers.via == 'web' && headers.tries == 3 && headers.ok", key=b'\xff"')
    headers = {"via": "web", "tries": 3, "ok": True, "share": 0.5, "trace": b"\xff"}
    assert verdict(shop("orders").test(filter, None, key=b'\xff"', headers=headers)) == "selected"
    assert verdict(shop("orders").test(filter, None, key="other", headers=headers)) == "rejected"


@pytest.mark.parametrize(
    "expression", ['"$v"', "'''a'$v'''", 'r"$v', "r$v", '""$v', '$v"', "$v$v", "1.$v", "$v.5", "$w", "true // $v"]
)
def test_a_parameter_that_does_not_stand_alone_is_refused(expression):
    with pytest.raises(ValueError, match=r"\$[vw]"):
        cel(expression, v="")


@pytest.mark.parametrize(
    "value",
    [float("nan"), float("inf"), 2**64, Decimal("0.12345678901234567891"), "\ud800", datetime(2026, 1, 1), {}, [[1]]],
)
def test_a_value_without_an_exact_literal_is_refused(value):
    with pytest.raises((ValueError, TypeError)):
        cel("v == $v", v=value)


@pytest.mark.parametrize("line_end", ["\n", "\r"])
def test_a_comment_ends_where_the_service_ends_it(shop, line_end):
    filter = cel("v > 0 // positive" + line_end + "&& v == $v", v=2)
    assert [verdict(shop("orders").test(filter, {"v": v})) for v in (1, 2)] == ["rejected", "selected"]


def test_plain_text_is_no_filter(group):
    with pytest.raises(TypeError, match="cel"):
        group.change("n > 1")


def test_a_group_gets_another_filter_only_by_change(group):
    with pytest.raises(ServiceError) as refused:
        group.create(cel("n == 2"))
    assert refused.value.code == "conflict"
    assert (verdict(group.test({"n": 2})), group.preview()["matched"]) == ("rejected", 6)
    group.change(cel("n == 2"))
    assert (verdict(group.test({"n": 2})), group.preview()["matched"]) == ("selected", 2)
    group.release()
    assert "binding" not in group.info()


def test_a_view_is_created_tried_changed_and_deleted(winnow, name):
    view = winnow.view(name)
    view.create("python-signups", cel("region == $r", r="eu"))
    assert verdict(view.test({"region": "us"})) == "rejected"
    view.change(cel("region == $r", r="us").with_options(hide=["email"]), widen=True)
    assert verdict(view.test({"region": "us"})) == "selected"
    assert view.preview()["matched"] == 1
    assert "example.com" not in str(view.preview())
    for options in [{}, {"hash": []}, {"keep": ["email"]}]:
        with pytest.raises(ServiceError) as refused:
            view.change(cel("true").with_options(**options), overrule=["shows_more", "list_dropped"])
        assert "shows_more" in [finding["reason"] for finding in refused.value.findings]
        assert refused.value.overrule == []
    view.change(cel("true").with_options(hide=[]), widen=True)
    view.delete(delete_topic=True)
    with pytest.raises(ServiceError) as refused:
        view.preview()
    assert refused.value.code == "not_found"


@pytest.mark.parametrize("kind", ["view", "group"])
def test_a_mistake_is_refused_until_it_is_overruled(winnow, name, kind):
    owner = winnow.view(name) if kind == "view" else winnow.topic("kafka", "python-signups", broker="kafka").group(name)
    create = partial(owner.create, "python-signups") if kind == "view" else owner.create
    for give, misspelt in [(create, cel("regoin == 'eu'")), (owner.change, cel("regoin == 'us'"))]:
        with pytest.raises(ServiceError) as refused:
            give(misspelt)
        assert refused.value.overrule == ["no_record_fits"]
        assert "region" in refused.value.findings[0]["hint"]
        with pytest.raises(ServiceError):
            give(misspelt, overrule=refused.value.overrule, strict=True)
        assert "binding" in give(misspelt, overrule=refused.value.overrule)
    owner.delete()


def test_a_view_is_tried_with_its_cel_version(winnow, name):
    view = winnow.view(name)
    whole_seconds = cel("duration(took).getMilliseconds() > 1000")
    view.create("python-signups", whole_seconds.with_options(cel_version=1), overrule=["no_record_fits"])
    assert verdict(view.test({"took": "2.1s"})) == "rejected"
    view.change(whole_seconds.with_options(cel_version=2), overrule=["no_record_fits"])
    assert verdict(view.test({"took": "2.1s"})) == "selected"
    view.delete(delete_topic=True)


def test_a_byte_rate_is_set_and_removed(winnow, name):
    view = winnow.view(name)
    assert view.create("python-signups", cel("region == 'eu'"), byte_rate=2048)["byte_rate"] == 2048
    assert "byte_rate" not in view.set_byte_rate(None)
    view.delete(delete_topic=True)


def test_a_views_changes_take_an_operation_id(winnow, name):
    view = winnow.view(name)
    created, changed, deleted = uuid4(), uuid4(), uuid4()
    first = view.create("python-signups", cel("region == 'eu'"), operation_id=created)
    view.change(cel("region == 'us'"), operation_id=changed)
    view.change(cel("region == 'asia'"))
    view.change(cel("region == 'us'"), operation_id=changed)
    again = view.create("python-signups", cel("region == 'eu'"), operation_id=created)
    assert again["catalog_position"] == first["catalog_position"]
    assert verdict(view.test({"region": "asia"})) == "selected"
    with pytest.raises(ServiceError) as refused:
        view.delete(operation_id=created)
    assert refused.value.field == "/operation_id"
    view.delete(delete_topic=True, operation_id=deleted)


def test_a_change_keeps_a_hash_context_unless_it_is_emptied(winnow, name):
    view = winnow.view(name)
    hashed = cel("true").with_options(hash=["email"])
    view.create("python-signups", hashed.with_options(hash_context="billing"))
    assert view.preview()["matched"] > 0
    with pytest.raises(ServiceError, match="hash_context"):
        view.change(hashed, widen=True)
    assert view.status()["revision"]["beside"]["hash_context"] == "billing"
    view.change(hashed.with_options(hash_context=""), widen=True)
    assert not {"hash_context", "widen"} & view.status()["revision"]["beside"].keys()
    view.delete(delete_topic=True)


def test_a_payload_that_a_search_gave_can_be_tested(shop):
    [match] = shop("numbers").search(cel("true"), parse_float=Decimal)
    payload = {"orders": [match["payload"]]}
    assert verdict(shop("numbers").test(cel("orders[0].price == 19.99"), payload)) == "selected"


def test_a_float_that_may_be_a_rounded_id_is_refused():
    with pytest.raises(ValueError, match="rounded"):
        cel("id == $id", id=float(1834567890123456013))
