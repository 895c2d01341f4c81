"""Writes any request and reads any response, by the definitions in Kafka's own jar.

    send_request("127.0.0.1:9092", "Metadata", 12, {"Topics": [{"Name": "jobs"}]})["Brokers"]

Fields have Kafka's names. One that is left out has its default. Requests have no tagged fields.
"""

import functools
import json
import re
import struct
import zipfile

from tests.harness import brokers, wire

NUMBERS = {
    "bool": ">?",
    "int8": ">b",
    "int16": ">h",
    "uint16": ">H",
    "int32": ">i",
    "int64": ">q",
    "float64": ">d",
}


@functools.cache
def definitions():
    """Maps names such as MetadataRequest to their definitions."""
    with zipfile.ZipFile(next(brokers.JARS.glob("kafka-clients-*.jar"))) as jar:
        texts = [
            jar.read(name).decode()
            for name in jar.namelist()
            if re.fullmatch(r"common/message/\w+(Request|Response)\.json", name)
        ]
    found = [json.loads(re.sub(r"(?m)^\s*//.*", "", text)) for text in texts]
    return {definition["name"]: definition for definition in found}


def name_of(key):
    return next(
        name.removesuffix("Request")
        for name, definition in definitions().items()
        if definition["apiKey"] == key and name.endswith("Request")
    )


def has(versions, version):
    if versions in (None, "none"):
        return False
    low, _, high = versions.rstrip("+").partition("-")
    return int(low) <= version and (versions.endswith("+") or version <= int(high or low))


class Message:
    def __init__(self, name, version):
        self.definition, self.version = definitions()[name], version
        self.is_flexible = has(self.definition["flexibleVersions"], version)
        self.common = {one["name"]: one for one in self.definition.get("commonStructs", [])}

    def _fields(self, of, is_tagged=False):
        fields = of.get("fields") or self.common.get(of["type"].lstrip("[]"), {}).get("fields", [])
        return [
            field
            for field in fields
            if has(field["versions"], self.version)
            and has(field.get("taggedVersions"), self.version) == is_tagged
        ]

    def write(self, values, fill=None, of=None):
        """`fill` makes the value of a field that is left out, or returns None for the default."""
        data = b""
        for field in self._fields(of or self.definition):
            value = values.get(field["name"], fill and fill(field))
            if value is None and field["name"] not in values and field.get("default") != "null":
                value = field.get("default", [] if field["type"].startswith("[]") else "")
            data += self._write(field, field["type"], value, fill)
        return data + b"\0" * self.is_flexible

    def _write(self, field, kind, value, fill):
        if kind in NUMBERS:
            if isinstance(value, str):
                value = value == "true" if kind == "bool" else int(value or "0", 0)
            return struct.pack(NUMBERS[kind], value)
        if kind == "uuid":
            return value or bytes(16)
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            value = value.encode() if isinstance(value, str) else value
            count = -1 if value is None else len(value)
            head = (
                wire.uvarint(count + 1)
                if self.is_flexible
                else wire.int16(count)
                if kind == "string"
                else wire.int32(count)
            )
            if kind.startswith("[]"):
                value = b"".join(self._write(field, kind[2:], one, fill) for one in value or [])
            return head + (value or b"")
        if kind == field["type"] and has(field.get("nullableVersions"), self.version):
            return b"\xff" if value is None else b"\1" + self.write(value or {}, fill, field)
        return self.write(value or {}, fill, field)

    def read(self, reader, of=None):
        of = of or self.definition
        values = {
            field["name"]: self._read(reader, field, field["type"]) for field in self._fields(of)
        }
        tagged = reader.tags() if self.is_flexible else {}
        return values | {
            field["name"]: self._read(tagged[int(field["tag"])], field, field["type"])
            for field in self._fields(of, True)
            if int(field["tag"]) in tagged
        }

    def _read(self, reader, field, kind):
        if kind in NUMBERS:
            return struct.unpack(NUMBERS[kind], reader.take(struct.calcsize(NUMBERS[kind])))[0]
        if kind == "uuid":
            return reader.uuid()
        if kind.startswith("[]") or kind in ("string", "bytes", "records"):
            count = (
                reader.uvarint() - 1
                if self.is_flexible
                else reader.int16()
                if kind == "string"
                else reader.int32()
            )
            if count < 0:
                return None
            if kind.startswith("[]"):
                return [self._read(reader, field, kind[2:]) for _ in range(count)]
            return reader.take(count).decode() if kind == "string" else reader.take(count)
        if (
            kind == field["type"]
            and has(field.get("nullableVersions"), self.version)
            and reader.int8() < 0
        ):
            return None
        return self.read(reader, field)


def call(connection, api, version, fields, fill=None):
    request = Message(f"{api}Request", version)
    connection.send(
        request.definition["apiKey"], version, request.write(fields, fill), request.is_flexible
    )
    reader = connection.receive(request.is_flexible and api != "ApiVersions")
    return Message(f"{api}Response", version).read(reader)


def send_request(addresses, api, version, fields, fill=None):
    """Asks one of these addresses, which commas separate, that takes a connection."""
    *others, last = addresses.split(",")
    host, port = last.split(":")
    try:
        connection = wire.Connection(host, int(port))
    except ConnectionRefusedError:
        if not others:
            raise
        return send_request(",".join(others), api, version, fields, fill)
    with connection:
        return call(connection, api, version, fields, fill)
