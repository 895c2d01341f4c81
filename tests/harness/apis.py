"""Reads and writes each message of rpc/kafka/messages as a dict, in any version, by Roster's own
tables.

    api = APIS["Metadata"]                              # or APIS[3]
    body = api.encode_request(12, {"topics": None})     # what is left out has its default
    call(connection, "Metadata", 12, topics=None)["brokers"]

Strings are str, bytes and ids are bytes, null is None. A field that the tables lack is an error.
These functions cannot find a mistake in the tables; tests/compatibility/golden does that.
"""

import collections
import copy
import pathlib
import re
import struct

from tests.harness import wire

RPC = pathlib.Path(__file__).resolve().parents[2] / "rpc/kafka"
NUMBERS = {"bool": "?", "i8": "b", "i16": "h", "u16": "H", "i32": "i", "i64": "q", "f64": "d"}
CONSTANTS = {
    "LAST": 127,
    "NEVER": 128,
    "true": 1,
    "false": 0,
    "INT32_MIN": -(2**31),
    "INT32_MAX": 2**31 - 1,
    "INT64_MAX": 2**63 - 1,
}
NO_ID = bytes(16)

# [form] is the row's macro, such as FIELD or ARRAY. [kind] is the type of its value or elements.
# The versions from [since] to [until] have the field, and [initial] is its default.
Field = collections.namedtuple("Field", "form kind name tag since until initial")


def _number(word):
    return CONSTANTS[word] if word in CONSTANTS else int(word)


def _rows(path):
    """Yields (macro, [argument, ...]) for each row of a .def file."""
    text = re.sub(r"/\*.*?\*/", "", path.read_text(encoding="utf-8"), flags=re.S)
    for word, columns in re.findall(r"^\s*([A-Z_]+)\((.*)\)", text, re.M):
        yield word, [column.strip() for column in columns.split(",")]


def _default(form, kind, last_column):
    if form == "OPTIONAL" or last_column == "NIL":
        return None
    if form == "NESTED":
        return {}
    if form != "FIELD":
        return []
    if kind in NUMBERS:
        return _number(last_column)
    return {"string": "", "uuid": NO_ID}.get(kind, b"")


def _field(macro, columns):
    if macro.startswith("TAGGED_"):
        kind, name, tag, since, until, *_ = columns
        tag = int(tag)
    else:
        kind, name, since, until, *_ = columns
        tag = None
    form = macro.removeprefix("TAGGED_")
    initial = _default(form, kind, columns[-1])
    return Field(form, kind, name, tag, _number(since), _number(until), initial)


def _structs():
    """Returns {name: [Field, ...]} for all messages and the structs within them."""
    found = {}
    for path in (RPC / "messages").glob("*.def"):
        for word, columns in _rows(path):
            if word in ("MESSAGE", "STRUCT"):
                fields = found[columns[0]] = []
            elif word != "END":
                fields.append(_field(word, columns))
    return found


STRUCTS = _structs()


class Codec:
    """Encodes and decodes the structs of one version of a message."""

    def __init__(self, version, is_flexible):
        self.version, self.is_flexible = version, is_flexible

    def _fields(self, name):
        return [f for f in STRUCTS[name] if f.since <= self.version <= f.until]

    def _put_length(self, value, kind):
        length = -1 if value is None else len(value)
        if self.is_flexible:
            return wire.uvarint(length + 1)
        return wire.int16(length) if kind == "string" else wire.int32(length)

    def _put_one(self, kind, value):
        if kind in NUMBERS:
            return struct.pack(">" + NUMBERS[kind], value)
        if kind in STRUCTS:
            return self.put(kind, value)
        if isinstance(value, str):
            value = value.encode()
        if kind == "uuid":
            return value
        return self._put_length(value, kind) + (value or b"")

    def _put_field(self, field, value):
        if field.form in ("ARRAY", "LIST"):
            return self._put_length(value, "array") + b"".join(
                self._put_one(field.kind, item) for item in value or ()
            )
        if field.form == "OPTIONAL":
            return b"\xff" if value is None else b"\1" + self.put(field.kind, value)
        return self._put_one(field.kind, value)

    def put(self, name, values):
        """Encodes the dict [values] as the struct [name]."""
        unknown = values.keys() - {field.name for field in STRUCTS[name]}
        assert not unknown, f"{name} has no field {unknown}"
        data = b""
        tagged = []
        for field in self._fields(name):
            value = values.get(field.name, field.initial)
            if field.tag is None:
                data += self._put_field(field, value)
            elif value != field.initial:  # a tagged field with its default is left out
                tagged.append((field.tag, self._put_field(field, value)))
        if self.is_flexible:
            data += wire.tags(tagged)
        return data

    def _take_length(self, reader, kind):
        if self.is_flexible:
            return reader.uvarint() - 1
        return reader.int16() if kind == "string" else reader.int32()

    def _take_one(self, reader, kind):
        if kind in NUMBERS:
            form = ">" + NUMBERS[kind]
            return struct.unpack(form, reader.take(struct.calcsize(form)))[0]
        if kind in STRUCTS:
            return self.take(reader, kind)
        if kind == "uuid":
            return reader.uuid()
        length = self._take_length(reader, kind)
        if length < 0:
            return None
        data = reader.take(length)
        return data.decode() if kind == "string" else data

    def _take_field(self, reader, field):
        if field.form in ("ARRAY", "LIST"):
            count = self._take_length(reader, "array")
            return None if count < 0 else [self._take_one(reader, field.kind) for _ in range(count)]
        if field.form == "OPTIONAL":
            is_null = reader.int8() < 0
            if is_null:
                return None
        return self._take_one(reader, field.kind)

    def take(self, reader, name):
        """Decodes the struct [name] as a dict. Fields that the version lacks have their default."""
        values = {field.name: copy.copy(field.initial) for field in STRUCTS[name]}
        fields = self._fields(name)
        for field in fields:
            if field.tag is None:
                values[field.name] = self._take_field(reader, field)
        if self.is_flexible:
            tagged = reader.tags()
            for field in fields:
                if field.tag in tagged:
                    values[field.name] = self._take_field(tagged[field.tag], field)
        return values


class Api:
    """A row of api.def. It has the versions from [lowest] to [highest], which are flexible from
    [flexible] on. The names of its messages begin with [prefix]."""

    def __init__(self, key, name, prefix, lowest, highest, flexible, *_):
        self.key, self.name, self.prefix = int(key), name, prefix
        self.lowest, self.highest, self.flexible = int(lowest), int(highest), _number(flexible)

    def is_flexible(self, version):
        return version >= self.flexible

    def has_response_tags(self, version):
        """ApiVersions keeps the old header, since a client reads it before it knows the server's
        versions."""
        return self.is_flexible(version) and self.name != "ApiVersions"

    def _codec(self, version):
        return Codec(version, self.is_flexible(version))

    def encode_request(self, version, values):
        return self._codec(version).put(self.prefix + "_request", values)

    def encode_response(self, version, values):
        return self._codec(version).put(self.prefix + "_response", values)

    def decode_request(self, version, reader):
        return self._codec(version).take(reader, self.prefix + "_request")

    def decode_response(self, version, reader):
        return self._codec(version).take(reader, self.prefix + "_response")


ROWS = [Api(*columns) for word, columns in _rows(RPC / "api.def") if word == "API"]
APIS = {name: api for api in ROWS for name in (api.key, api.name)}


def send(connection, api_name, version, /, **request):
    api = APIS[api_name]
    connection.send(
        api.key, version, api.encode_request(version, request), api.is_flexible(version)
    )


def receive(connection, api_name, version):
    api = APIS[api_name]
    return api.decode_response(version, connection.receive(api.has_response_tags(version)))


def call(connection, api_name, version, /, **request):
    """Sends one request on a wire.Connection, and returns its response."""
    send(connection, api_name, version, **request)
    return receive(connection, api_name, version)
