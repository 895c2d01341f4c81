"""The part of JSON Schema (2020-12) that the OpenAPI documents use. An unknown keyword is an
error, so that no rule of the document is left out.
"""

import re

KNOWN = {
    "$ref",
    "type",
    "description",
    "properties",
    "required",
    "additionalProperties",
    "items",
    "enum",
    "minimum",
    "maximum",
    "pattern",
    "format",
    "default",
    "anyOf",
    "minItems",
    "maxItems",
    "minLength",
    "maxLength",
}
FORMATS = {"date-time": re.compile(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z")}


def type_of(value):
    for name, kind in (
        ("null", type(None)),
        ("boolean", bool),
        ("integer", int),
        ("number", float),
        ("string", str),
        ("array", list),
        ("object", dict),
    ):
        if isinstance(value, kind):
            return name
    raise TypeError(value)


class Schemas:
    def __init__(self, document):
        self.document = document

    def resolve(self, node):
        while "$ref" in node:
            found = self.document
            for part in node["$ref"].removeprefix("#/").split("/"):
                found = found[part]
            node = found
        return node

    def errors(self, schema, value, where="$"):
        """A line per offence."""
        unknown = set(schema) - KNOWN
        if unknown:
            yield f"{where}: the checker does not know {unknown}"
        schema = self.resolve(schema)
        if "anyOf" in schema:
            if all(list(self.errors(one, value, where)) for one in schema["anyOf"]):
                yield f"{where}: {value!r} is none of {schema['anyOf']}"
        types = schema.get("type")
        if types is not None:
            types = types if isinstance(types, list) else [types]
            if type_of(value) not in types:
                yield f"{where}: {value!r} is no {types}"
                return
        if "enum" in schema and value not in schema["enum"]:
            yield f"{where}: {value!r} is none of {schema['enum']}"
        if isinstance(value, dict):
            yield from self._object(schema, value, where)
        elif isinstance(value, list):
            if not schema.get("minItems", 0) <= len(value) <= schema.get("maxItems", len(value)):
                yield f"{where}: {len(value)} items"
            for i, one in enumerate(value):
                yield from self.errors(schema.get("items", {}), one, f"{where}[{i}]")
        elif isinstance(value, str):
            yield from self._string(schema, value, where)
        elif type_of(value) == "integer":
            if not schema.get("minimum", value) <= value <= schema.get("maximum", value):
                yield f"{where}: {value} is out of range"

    def _object(self, schema, value, where):
        properties = schema.get("properties", {})
        for name in schema.get("required", []):
            if name not in value:
                yield f"{where}: {name} is missing"
        for name, one in value.items():
            if name in properties:
                yield from self.errors(properties[name], one, f"{where}.{name}")
            elif schema.get("additionalProperties", True) is False:
                yield f"{where}: {name} is not described"
            elif isinstance(schema.get("additionalProperties"), dict):
                yield from self.errors(schema["additionalProperties"], one, f"{where}.{name}")

    @staticmethod
    def _string(schema, value, where):
        if "pattern" in schema and not re.search(schema["pattern"], value):
            yield f"{where}: {value!r} does not match {schema['pattern']}"
        if "format" in schema and not FORMATS[schema["format"]].fullmatch(value):
            yield f"{where}: {value!r} is no {schema['format']}"
        if not schema.get("minLength", 0) <= len(value) <= schema.get("maxLength", len(value)):
            yield f"{where}: {len(value)} characters"
