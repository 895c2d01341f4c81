"""The checks of JSON responses and of metrics reject what they should."""

import pytest

from tests.harness import metrics
from tests.harness.json_schema import Schemas

SCHEMAS = Schemas({"components": {"schemas": {"count": {"type": "integer", "minimum": 0}}}})
COUNT = {"$ref": "#/components/schemas/count"}


@pytest.mark.parametrize(
    "schema, valid, invalid",
    [
        (COUNT, 0, -1),
        (COUNT, 1, True),
        ({"items": COUNT}, [1], [1.0]),
        ({"anyOf": [COUNT, {"type": "null"}]}, None, 1.0),
        ({"properties": {"a": COUNT}, "additionalProperties": False}, {"a": 1}, {"b": 1}),
        ({"items": {"format": "date-time"}}, ["2020-01-02T03:04:05Z"], ["2020-01-02T03:04:05"]),
    ],
)
def test_invalid_json(schema, valid, invalid):
    assert not SCHEMAS.errors(schema, valid)
    assert SCHEMAS.errors(schema, invalid)


@pytest.mark.parametrize("rule", [{"maximun": 1}, {"format": "datetime"}])
def test_misspelled_schema(rule):
    with pytest.raises(AssertionError, match="unknown"):
        SCHEMAS.errors({"properties": {"a": rule}}, {})


@pytest.mark.parametrize("line", ['a{b="c"} 2', "a NaN", "a -1", "a 1 2", "a{b=c} 1", ""])
def test_invalid_metrics(line):
    valid = 'a{b="c"} 1\n'
    assert metrics.parse(valid) == {"a": {(("b", "c"),): 1}}
    with pytest.raises(AssertionError):
        metrics.parse(f"{valid}{line}\n")
