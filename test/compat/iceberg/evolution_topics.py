"""Topics whose schema changes with every commit, so that each data file has other columns. See type_topics.py."""

from decimal import Decimal

from cells import Map
from records import Becomes, Record, float32, moved, record_type, undecodable


def avro_evolution(serializers):
    def schema(number="int", real="float", precision=9, amount="int", inner=None, **more):
        inner = {"n": number, **(inner or {})}
        return record_type(
            "Value",
            count=number,
            ratio=real,
            price={"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": 2},
            amount=amount,
            nested=record_type("Nested", **inner),
            items={"type": "array", "items": "Nested"},
            by_name={"type": "map", "values": "Nested"},
            ratios={"type": "array", "items": real},
            **more,
        )

    def value(count, ratio, price, amount, inner=None, **more):
        first_type = lambda name, item: item if isinstance(item, Becomes) else moved(f"{name}_v1", item)
        amount = first_type("amount", amount)
        nested = {"n": count, **{name: first_type(name, item) for name, item in (inner or {}).items()}}
        containers = {"nested": nested, "items": [nested, nested], "by_name": Map(a=nested), "ratios": [ratio]}
        return {"count": count, "ratio": ratio, "price": Decimal(price), "amount": amount, **containers, **more}

    first = schema(dropped="string")
    yield serializers.avro(first, value(-(2**31), float32(0.1), "-9999999.99", 1, dropped="a"), value(5, 1.5, "0.01", 2, dropped="b"))
    # Fields are added and removed, and the decimal outgrows 32 bits.
    added = {"inner": {"note": "string"}, "added": "long"}
    yield serializers.avro(schema(precision=18, **added), value(2**31 - 1, 2.5, "1.50", 3, {"note": "new"}, added=-8))
    # Every type that can be widened is.
    wide = {"number": "long", "real": "double", "precision": 30}
    yield serializers.avro(schema(**wide, **added), value(2**63 - 1, 0.1, "1234567890123456789012345.67", 4, {"note": ""}, added=9))
    # Other changes of type add columns, also within structs.
    changed = schema(**wide, amount="string", inner={"note": "boolean"})
    yield serializers.avro(changed, value(7, 1e300, "2.00", moved("amount_v2", "four"), {"note": moved("note_v2", True)}))
    # An old producer is still running, and a field is renamed.
    yield [
        *serializers.avro(first, value(6, float32(0.3), "3.00", 5, dropped="again")),
        *serializers.avro(schema(renamed="string"), value(8, 4.5, "4.00", 6, renamed="c")),
    ]


def protobuf_evolution(serializers):
    def source(fields, inner):
        return f"message Value {{ message Inner {{ {inner} }} Inner nested = 10; repeated Inner items = 11; {fields} }}"

    def value(inner, **fields):
        return {"nested": inner, "items": [inner, {}], **fields}

    firsts = {"name": "name_v1", "amount": "amount_v1"}
    first = source("int32 count = 1; string name = 2; int32 amount = 3;", "string city = 1;")
    yield serializers.protobuf(first, value({"city": "Oslo"}, count=-(2**31), name="first", amount=1), columns=firsts)
    # A renamed field keeps its number, and so its column.
    renamed = source("int32 count = 1; string title = 2; int32 amount = 3;", "string town = 1; int32 zip = 2;")
    names = {**firsts, "title": "name_v1", "town": "city"}
    yield serializers.protobuf(renamed, value({"town": "Lima", "zip": 15}, count=2, title="second", amount=2), columns=names)
    widened = source("int64 count = 1; string title = 2; string amount = 3;", "string town = 1; int64 zip = 2;")
    record = value({"town": "Lyon", "zip": 2**40}, count=2**63 - 1, title="third", amount="three")
    yield serializers.protobuf(widened, record, columns={**names, "amount": "amount_v2"})
    # A new field takes the name that another number had.
    reused = source("string name = 4;", "string town = 1;")
    yield serializers.protobuf(reused, value({"town": "Perth"}, name="another field"), columns={**names, "name": "name_v2"})
    yield serializers.protobuf(first, value({"city": "Quito"}, count=5, name="old producer", amount=5), columns=firsts)


def json_properties(amount="integer", **more):
    nested = {"type": "object", "properties": {"n": {"type": "integer"}, **more}}
    return {"amount": {"type": amount}, "nested": nested, **more}


def json_schema_evolution(serializers):
    note = {"type": "string"}
    yield serializers.json_schema(json_properties(), {"amount": moved("amount_v1", 1), "nested": {"n": 1}})
    yield serializers.json_schema(json_properties(note=note), {"amount": moved("amount_v1", 2), "nested": {"n": 2, "note": "inner"}, "note": "outer"})
    yield serializers.json_schema(json_properties("number"), {"amount": moved("amount_v2", 2.5)})
    yield serializers.json_schema(json_properties("string"), {"amount": moved("amount_v3", "three")})
    yield serializers.json_schema(json_properties(), {"amount": moved("amount_v1", 4), "undeclared": Becomes("only in the bytes", None)})


def plain_json_evolution(serializers):
    yield serializers.plain_json(json_properties(), {"amount": 1, "nested": {"n": 1}}, {})
    yield serializers.plain_json(json_properties(note={"type": "string"}), {"amount": 2, "nested": {"note": "inner"}, "note": "outer"})
    yield [undecodable(b'{"amount": 1.5}'), undecodable(b'{"amount": '), Record(b"[1]", {"_kafka_value": b"[1]"})]
