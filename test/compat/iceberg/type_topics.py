"""Topics with every type of each format, at its extremes. A topic is a generator that yields the records of each commit."""

from datetime import datetime, time, timezone
from decimal import Decimal
from uuid import UUID

from cells import Cell, Map
from records import Becomes, Record, as_json, float32, moved, record_type, undecodable, with_misfits

TEXTS = ["", "z\u00fcrich \U0001f600 '\"\\\n", "a\0b" + "long " * 100]
BYTES = [b"", b"\xff" * 300, bytes(range(256))]
INTS = [-(2**31), 2**31 - 1, 0]
LONGS = [-(2**63), 2**63 - 1, 2**53 + 1]
FLOATS = [float32(-3.4e38), float32(0.1), float("nan"), float("inf"), -0.0]
DOUBLES = [-1.7976931348623157e308, 0.1, float("nan"), float("-inf"), -0.0, 5e-324]
MOMENTS = [datetime(1, 1, 2), datetime(9999, 12, 30, 23, 59, 59, 999000), datetime(1969, 12, 31, 23, 59, 59, 999000), datetime(1582, 10, 10)]
INSTANTS = [moment.replace(tzinfo=timezone.utc) for moment in MOMENTS]
ROWS = 6


def rows_of(samples):
    """Turns each field's samples into records."""
    return [{name: values[i % len(values)] for name, values in samples.items()} for i in range(ROWS)]


def logical(kind, name, **more):
    return {"type": kind, "logicalType": name, **more}


def decimals(precision, scale):
    largest = Decimal(f"{'9' * precision}e-{scale}")
    return logical("bytes", "decimal", precision=precision, scale=scale), [largest.copy_negate(), largest, Decimal(f"1e-{scale}")]


def with_micros(moments):
    return [moment.replace(microsecond=999_999) for moment in moments]


def avro_types(serializers):
    point = record_type("Point", x="int", label=["null", "string"])
    uuid = UUID("f81d4fae-7dec-11d0-a765-00a0c91e6bf6")
    chain = {"n": 1, "next": {"n": 2, "next": None}}
    huge = Decimal("1" * 45 + ".25")
    fields = {
        "a_boolean": ("boolean", [False, True]),
        "an_int": ("int", INTS),
        "a_long": ("long", LONGS),
        "a_float": ("float", FLOATS),
        "a_double": ("double", DOUBLES),
        "a_string": ("string", TEXTS),
        "some_bytes": ("bytes", BYTES),
        "a_fixed": ({"type": "fixed", "name": "Four", "size": 4}, [b"\0\0\0\0", b"\xff\xfe\x80\x01"]),
        "an_enum": ({"type": "enum", "name": "Suit", "symbols": ["HEART", "SPADE"]}, ["SPADE", "HEART"]),
        "a_uuid": (logical("string", "uuid"), [Becomes(uuid, str(uuid))]),
        "decimal_4": decimals(4, 1),
        "decimal_9": decimals(9, 2),
        "decimal_18": decimals(18, 4),
        "decimal_38": decimals(38, 10),
        "decimal_50": (logical("bytes", "decimal", precision=50, scale=2), [Becomes(huge, str(huge))]),
        "a_date": (logical("int", "date"), [moment.date() for moment in MOMENTS]),
        "time_millis": (logical("int", "time-millis"), [Becomes(time(0), 0), Becomes(time(23, 59, 59, 999_000), 86_399_999_000)]),
        "time_micros": (logical("long", "time-micros"), [Becomes(time(0), 0), Becomes(time(23, 59, 59, 999_999), 86_399_999_999)]),
        "instant_millis": (logical("long", "timestamp-millis"), INSTANTS),
        "instant_micros": (logical("long", "timestamp-micros"), with_micros(INSTANTS)),
        "instant_nanos": (logical("long", "timestamp-nanos"), LONGS),
        "local_millis": (logical("long", "local-timestamp-millis"), MOMENTS),
        "local_micros": (logical("long", "local-timestamp-micros"), with_micros(MOMENTS)),
        "optional": (["null", "long"], [None, -1, None, 7]),
        "always_null": (["null", "int"], [None]),
        "a_record": (["null", point], [{"x": -1, "label": "left"}, None, {"x": 5, "label": None}]),
        "a_list": ({"type": "array", "items": ["null", "long"]}, [[], [None, *LONGS]]),
        "records": ({"type": "array", "items": "Point"}, [[{"x": 1, "label": None}, {"x": 2, "label": "b"}], []]),
        "lists": ({"type": "array", "items": {"type": "array", "items": "string"}}, [[[], ["a", ""]], []]),
        "a_map": ({"type": "map", "values": ["null", "double"]}, [Map(), Map({"": 0.5, "\u00e9": None})]),
        "map_of_records": ({"type": "map", "values": "Point"}, [Map(a={"x": 1, "label": "a"}), Map()]),
        "a_union": (["null", "long", "string"], [as_json(2**63 - 1), as_json("text"), None]),
        "recursive": (record_type("Link", n="int", next=["null", "Link"]), [{"n": 0, "next": as_json(chain)}, {"n": 3, "next": None}]),
    }
    schema = record_type("Value", **{name: kind for name, (kind, _) in fields.items()})
    records = serializers.avro(schema, *rows_of({name: values for name, (_, values) in fields.items()}))
    yield records[:3]
    yield [*records[3:], Record(None, {}, key=b"tombstone")]
    yield [undecodable(records[0].value[:20]), undecodable(b"\0\x7f\xff\xff\xffunknown id"), undecodable(b"\xffno frame")]
    # Microseconds where milliseconds belong, and days where there is no calendar.
    absurd = {**rows_of({name: values for name, (_, values) in fields.items()})[0], "a_date": 2**31 - 9, "instant_millis": 1_700_000_000_000_000, "local_micros": -(2**62)}
    yield [with_misfits(*serializers.avro(schema, absurd), "a_date", "instant_millis", "local_micros")]


PROTOBUF_TYPES = """
import "google/protobuf/duration.proto";
import "google/protobuf/struct.proto";
import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";
message Value {
  enum Suit { HEART = 0; SPADE = 1; }
  message Point { int32 x = 1; optional string label = 2; }
  bool a_bool = 1; int32 an_int32 = 2; sint32 a_sint32 = 3; sfixed32 a_sfixed32 = 4; uint32 a_uint32 = 5; fixed32 a_fixed32 = 6;
  int64 an_int64 = 7; sint64 a_sint64 = 8; sfixed64 a_sfixed64 = 9; uint64 a_uint64 = 10; fixed64 a_fixed64 = 11;
  float a_float = 12; double a_double = 13; string a_string = 14; bytes some_bytes = 15; Suit an_enum = 16;
  optional int32 present = 17; Point a_message = 18; repeated uint64 numbers = 19; repeated Point points = 20;
  map<string, Point> by_name = 21; map<int64, string> by_number = 22;
  oneof choice { string word = 23; int64 count = 24; }
  google.protobuf.Timestamp instant = 25; google.protobuf.Duration duration = 26;
  google.protobuf.Int64Value wrapped = 27; google.protobuf.Struct anything = 28;
}"""


def protobuf_types(serializers):
    samples = {
        "a_bool": [False, True],
        **dict.fromkeys(["an_int32", "a_sint32", "a_sfixed32"], INTS),
        **dict.fromkeys(["a_uint32", "a_fixed32"], [0, 2**32 - 1]),
        **dict.fromkeys(["an_int64", "a_sint64", "a_sfixed64"], LONGS),
        **dict.fromkeys(["a_uint64", "a_fixed64"], [0, 2**64 - 1, 2**63]),
        "a_float": FLOATS,
        "a_double": DOUBLES,
        "a_string": TEXTS,
        "some_bytes": BYTES,
        "an_enum": [0, 1, 7],
        "present": [None, 0, -4],
        "a_message": [None, {}, {"x": 3, "label": ""}],
        "numbers": [[], [2**64 - 1, 0]],
        "points": [[{"x": 1}, {"label": "b"}], []],
        "by_name": [{}, {"a": {"x": 1}, "": {}}],
        "by_number": [{-(2**63): "lowest", 0: ""}, {}],
        "word": ["chosen", None, None],
        "count": [None, 0, None],
        "instant": [None, {"seconds": -1, "nanos": 999_999_000}, {"seconds": 253_402_000_000}],
        "duration": [{"seconds": -90, "nanos": -500_000_000}, None],
        "wrapped": [None, {"value": 0}, {"value": 2**63 - 1}],
    }
    records = serializers.protobuf(PROTOBUF_TYPES, *rows_of(samples))
    yield records[:3]
    yield records[3:]
    # Neither microseconds nor JSON hold the whole value, so these rows keep the record's bytes.
    lossy = [{"instant": {"seconds": 5, "nanos": 123_456_789}}, {"anything": {"a": 1.5, "b": "text"}}]
    yield serializers.protobuf(PROTOBUF_TYPES, *lossy, keeps_bytes=True)
    yield [undecodable(records[1].value[:-1])]


def json_types(serializers):
    point = {"type": "object", "properties": {"x": {"type": "integer"}, "label": {"type": ["string", "null"]}}}
    fields = {
        "a_boolean": ({"type": "boolean"}, [False, True]),
        "an_integer": ({"type": "integer"}, LONGS),
        "a_number": ({"type": "number"}, [-1.7976931348623157e308, 0.1, 5e-324, Becomes(3, 3.0)]),
        "a_string": ({"type": "string"}, TEXTS),
        "nullable": ({"type": ["integer", "null"]}, [None, 4]),
        "an_object": (point, [{"x": -1, "label": "left"}, {"x": 5, "label": None}, {}]),
        "an_array": ({"type": "array", "items": point}, [[], [{"x": 1}, {"label": "b"}]]),
        "mixed": ({"type": ["string", "integer"]}, [as_json("text"), as_json(2**70)]),
        "free": ({"type": "object"}, [as_json({"a": [1, {"b": None}]}), as_json({})]),
        "odd name.here": ({"type": "string"}, [moved("odd_name_here", "odd")]),
        "_partition": ({"type": "integer"}, [moved("_partition_1", 9)]),
    }
    properties = {name: kind for name, (kind, _) in fields.items()}
    records = serializers.json_schema(properties, *rows_of({name: values for name, (_, values) in fields.items()}))
    yield records[:3]
    yield records[3:]
    too_large = serializers.json_schema(properties, {"a_string": "stays", "an_integer": 2**63})[0]
    yield [with_misfits(too_large, "an_integer"), undecodable(records[0].value[:-1])]


def raw_records(_):
    def raw(value, **more):
        return Record(value, {"_kafka_value": value}, **more)

    headers = [("trace", b"\xff\0"), ("trace", b""), ("absent", None), ("\u00fc", b"again")]
    yield [raw(b"", key=b""), raw(None, key=b"tombstone"), raw(BYTES[2], key=BYTES[1], headers=headers)]
    # Both sides of a midnight, the last day of 1969, and the years 1 and 9999.
    yield [raw(b"dated", timestamp_ms=ms) for ms in (86_399_999, 86_400_000, -2, -62_135_596_800_000, 253_402_000_000_000)]
    absurd = {"_kafka_value": b"in the year 14645", "_kafka_timestamp": None, "_kafka_error": Cell("like:^the timestamp 400000000000000 ")}
    yield [raw(b"without a timestamp", timestamp_ms=-1), Record(absurd["_kafka_value"], absurd, timestamp_ms=400_000_000_000_000)]
    yield [raw(b"\0\0\0\0\x01looks framed"), raw(bytes(range(256)) * 2000)]
