"""Validates JSON against the schemas of an OpenAPI document, more strictly than the standard:
1.0 is no integer, times are in UTC, and unknown keywords and formats are errors."""

import re

import jsonschema
import referencing.jsonschema

Standard = jsonschema.Draft202012Validator
Validator = jsonschema.validators.extend(
    Standard,
    type_checker=Standard.TYPE_CHECKER.redefine("integer", lambda _, value: type(value) is int),
)
KEYWORDS = {*Standard.VALIDATORS, "description", "default", "x-stability-level"}
FORMATS = jsonschema.FormatChecker(())


@FORMATS.checks("date-time")
def is_utc_time(value):
    if not isinstance(value, str):
        return True  # a format applies only to strings
    return re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z", value) is not None


def check_keywords(schema):
    """A validator ignores what it does not know, so a misspelled rule would check nothing."""
    if isinstance(schema, dict):
        assert schema.keys() <= KEYWORDS, f"unknown keywords: {schema.keys() - KEYWORDS}"
        assert schema.get("format") in (None, *FORMATS.checkers), f"unknown format: {schema}"
        children = [*schema.get("properties", {}).values(), *schema.get("anyOf", ())]
        for child in *children, schema.get("items"), schema.get("additionalProperties"):
            check_keywords(child)


class Schemas:
    def __init__(self, document):
        root = referencing.jsonschema.DRAFT202012.create_resource(document)
        self.resolver = referencing.Registry().resolver_with_root(root)
        self.validator = Validator(document, format_checker=FORMATS)
        for schema in document["components"]["schemas"].values():
            check_keywords(schema)

    def resolve(self, node):
        """Follows references, and returns the part of the document at which they end."""
        while "$ref" in node:
            node = self.resolver.lookup(node["$ref"]).contents
        return node

    def errors(self, schema, value):
        """Returns a line for each violation."""
        check_keywords(schema)
        validator = self.validator.evolve(schema=schema)  # References still begin at the document.
        return [f"{error.json_path}: {error.message}" for error in validator.iter_errors(value)]
