"""Prints valid and altered Avro records with fastavro's verdicts. Logical types are not validated, so fastavro gets none."""
import io
import json
import random
import struct

import avro.schema
import fastavro
from judging import FLOATS, TEXTS, integer, print_records, print_schema, share_of


def record(name, **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": each} for key, each in fields.items()]}


SCHEMAS = [
    record(
        "Order",
        id="long",
        at={"type": "long", "logicalType": "timestamp-micros"},
        day=["null", {"type": "int", "logicalType": "date"}],
        price={"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2},
        state={"type": "enum", "name": "State", "symbols": ["NEW", "PAID", "GONE"]},
        lines={"type": "array", "items": record("Line", sku="string", count="int", gift="boolean")},
        labels={"type": "map", "values": ["null", "string", "double"]},
    ),
    record("Tree", label="string", weight="float", key={"type": "fixed", "name": "Key", "size": 3}, children={"type": "array", "items": "Tree"}),
    ["null", "int", "long", "float", "double", "string", "bytes", record("A", x="int"), record("B", x="string"), {"type": "map", "values": "A"}],
    "string",
]


def without_logical_types(schema):
    if isinstance(schema, list):
        return [without_logical_types(each) for each in schema]
    if isinstance(schema, dict):
        return {key: without_logical_types(each) for key, each in schema.items() if key != "logicalType"}
    return schema


def varint(number):
    output = io.BytesIO()
    fastavro.schemaless_writer(output, "long", number)
    return output.getvalue()


def sized(data):
    return varint(len(data)) + data


def random_record(schema, depth=0):
    """Writes the bytes itself, because no library writes blocks with a negative count."""
    kind = schema.type
    if kind in ("record", "error"):
        return b"".join(random_record(field.type, depth + 1) for field in schema.fields)
    if kind == "union":
        index = 0 if depth > 6 else random.randrange(len(schema.schemas))
        return varint(index) + random_record(schema.schemas[index], depth + 1)
    if kind in ("array", "map"):
        items = [random_record(schema.items if kind == "array" else schema.values, depth + 1) for _ in range(random.randrange(max(1, 5 - depth)))]
        if kind == "map":
            items = [sized(key.encode()) + item for key, item in zip(random.sample(TEXTS, len(items)), items)]
        blocks = [(len(block), b"".join(block)) for block in (items[:1], items[1:]) if block]
        return b"".join(random.choice([varint(count) + data, varint(-count) + sized(data)]) for count, data in blocks) + b"\0"
    return {
        "null": lambda: b"",
        "boolean": lambda: bytes([random.randrange(2)]),
        "int": lambda: varint(integer(32)),
        "long": lambda: varint(integer(64)),
        "float": lambda: struct.pack("<f", random.choice(FLOATS)),
        "double": lambda: struct.pack("<d", random.choice(FLOATS)),
        "string": lambda: sized(random.choice(TEXTS).encode()),
        "bytes": lambda: sized(random.randbytes(random.randrange(1, 9))),
        "fixed": lambda: random.randbytes(schema.size),
        "enum": lambda: varint(random.randrange(len(schema.symbols))),
    }[kind]()


def judge(parsed, payload):
    source, again = io.BytesIO(payload), io.BytesIO()
    try:
        datum = fastavro.schemaless_reader(source, parsed)
    except (EOFError, ValueError, IndexError, OverflowError, MemoryError, struct.error):
        return False, False
    if not fastavro.validate(datum, parsed, raise_errors=False):
        return False, False
    fastavro.schemaless_writer(again, parsed, datum)
    return source.tell() == len(payload), again.getvalue() != payload


if __name__ == "__main__":
    count = share_of(SCHEMAS)
    for each in SCHEMAS:
        plain = without_logical_types(each)
        written, parsed = avro.schema.parse(json.dumps(plain)), fastavro.parse_schema(plain)
        print_schema("AVRO", json.dumps(each))
        print_records(count, lambda: random_record(written), lambda payload: judge(parsed, payload))
