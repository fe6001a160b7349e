"""Builds records with Confluent's serializers, each with the columns that docs/reference/sql-columns.md promises for it."""

import json
import struct
from dataclasses import dataclass, field
from decimal import Decimal
from pathlib import Path

import grpc_tools.protoc
from confluent_kafka.schema_registry import Schema
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, message_factory

from cells import Cell, Map


@dataclass
class Record:
    value: bytes | None
    columns: dict
    key: bytes | None = None
    headers: list = field(default_factory=list)
    timestamp_ms: int | None = None


@dataclass
class Becomes:
    """A value whose column has another value than the serializer takes, or another name."""

    sent: object
    stored: object
    column: str | None = None


def moved(column, value):
    return Becomes(value, value, column)


def as_json(sent, stored=None):
    return Becomes(sent, Cell(f"json:{json.dumps(sent if stored is None else stored)}"))


def float32(number):
    return struct.unpack("f", struct.pack("f", number))[0]


def side_of(value, side):
    """Resolves every `Becomes` within a value to its `sent` or its `stored` side."""
    if isinstance(value, Becomes):
        return side_of(getattr(value, side), side)
    if isinstance(value, list):
        return [side_of(item, side) for item in value]
    if isinstance(value, dict):
        name_of = lambda name, item: (side == "stored" and isinstance(item, Becomes) and item.column) or name
        return type(value)((name_of(name, item), side_of(item, side)) for name, item in value.items())
    return value


def undecodable(value):
    return Record(value, {"_kafka_value": value, "_kafka_error": Cell("like:\\w")})


def with_misfits(record, *names):
    """The record's other fields stay, and so do its bytes."""
    columns = {name: item for name, item in record.columns.items() if name not in names}
    return Record(record.value, {**columns, "_kafka_value": record.value, "_kafka_error": Cell(f"like:^column {names[0]}: ")})


def framed(value, columns, keeps_bytes):
    return Record(value, {**columns, "_kafka_schema_id": int.from_bytes(value[1:5], "big"), "_kafka_value": value if keeps_bytes else None})


def record_type(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": name, "type": kind} for name, kind in fields.items()]}


class Serializers:
    """Registers schemas under one topic's subject, which accepts any change."""

    def __init__(self, client, topic):
        self.client = client
        self.subject = f"{topic}-value"
        self.context = SerializationContext(topic, MessageField.VALUE)
        client.set_compatibility(self.subject, "NONE")

    def avro(self, schema, *values, keeps_bytes=False):
        serialize = AvroSerializer(self.client, json.dumps(schema))
        return [framed(serialize(side_of(one, "sent"), self.context), side_of(one, "stored"), keeps_bytes) for one in values]

    def json_schema(self, properties, *values):
        serialize = JSONSerializer(json.dumps({"title": "Value", "type": "object", "properties": properties}), self.client)
        return [framed(serialize(side_of(one, "sent"), self.context), side_of(one, "stored"), True) for one in values]

    def plain_json(self, properties, *values):
        self.client.register_schema(self.subject, Schema(json.dumps({"type": "object", "properties": properties}), "JSON"))
        texts = [json.dumps(side_of(one, "sent")).encode() for one in values]
        return [Record(text, {**side_of(one, "stored"), "_kafka_value": text}) for text, one in zip(texts, values)]

    def protobuf(self, source, *values, columns=None, keeps_bytes=False):
        """`source` defines the message Value. `columns` names the columns that differ from their fields' names."""
        message_class = compile_protobuf(source)
        serialize = ProtobufSerializer(message_class, self.client)
        messages = [message_class(**one) for one in values]
        return [framed(serialize(one, self.context), columns_of(one, columns or {}), keeps_bytes) for one in messages]


def compile_protobuf(source):
    Path("value.proto").write_text(f'syntax = "proto3";\n{source}')
    includes = Path(grpc_tools.__file__).parent / "_proto"
    assert grpc_tools.protoc.main(["protoc", "-I.", f"-I{includes}", "--include_imports", "-ovalue.bin", "value.proto"]) == 0
    return message_factory.GetMessages(descriptor_pb2.FileDescriptorSet.FromString(Path("value.bin").read_bytes()).file)["Value"]


def columns_of(message, names):
    """Reads the values back from Google's message object."""
    name = message.DESCRIPTOR.full_name
    if name == "google.protobuf.Timestamp":
        return Cell(f"instant:{message.ToMicroseconds()}")
    if name == "google.protobuf.Duration":
        return Decimal(message.ToNanoseconds()).scaleb(-9)
    if name == "google.protobuf.Struct":
        return Cell(f"json:{json.dumps(dict(message.items()))}")
    if name.startswith("google.protobuf."):
        return message.value

    def scalar(field, value):
        if field.message_type:
            return columns_of(value, names)
        if field.enum_type:
            known = field.enum_type.values_by_number.get(value)
            return known.name if known else str(value)
        return Cell(f"decimal:{value}") if field.cpp_type == field.CPPTYPE_UINT64 else value

    def column(field):
        value = getattr(message, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            return Map((str(key), scalar(field.message_type.fields_by_name["value"], value[key])) for key in value)
        if field.is_repeated:
            return [scalar(field, item) for item in value]
        return None if field.has_presence and not message.HasField(field.name) else scalar(field, value)

    return {names.get(field.name, field.name): column(field) for field in message.DESCRIPTOR.fields}
