"""Writes the same orders to Kafka with Confluent's serializers and producer, to one topic for each format. See suites/sql-kafka.ts."""

import json
import sys
from datetime import datetime, timedelta, timezone
from decimal import Decimal

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.json_format import ParseDict

sys.path.insert(0, ".")
from shop.order_pb2 import Order

job = json.load(sys.stdin)
client = SchemaRegistryClient({"url": job["registry"]})


def avro(*more):
    address = {"type": "record", "name": "Address", "fields": [{"name": "city", "type": "string"}]}
    fields = [{"name": "item", "type": "string"}, {"name": "count", "type": "int"}, {"name": "address", "type": address}]
    return AvroSerializer(client, json.dumps({"type": "record", "name": "Order", "fields": fields + list(more)}))


def optional(name, kind):
    return {"name": name, "type": ["null", kind], "default": None}


first_avro = avro()
second_avro = avro(
    optional("id", "long"),
    optional("price", {"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 2}),
    optional("placed", {"type": "long", "logicalType": "timestamp-millis"}),
)
protobuf = ProtobufSerializer(Order, client)
json_schema = JSONSerializer(
    json.dumps(
        {
            "title": "Order",
            "type": "object",
            "properties": {
                "item": {"type": "string"},
                "count": {"type": "integer"},
                "address": {"type": "object", "properties": {"city": {"type": "string"}}},
            },
        }
    ),
    client,
)
avro_key = AvroSerializer(client, '"string"')


def evolving_avro(order, context):
    """The second half of the orders has a later version of the schema."""
    n = order["count"]
    if n < len(job["orders"]) // 2:
        return first_avro(order, context)
    more = {
        "id": 2**63 - 1 - n,
        "price": Decimal(f"1234567890123456789{n}.25"),
        "placed": datetime(2026, 1, 31, tzinfo=timezone.utc) + timedelta(milliseconds=n),
    }
    return second_avro({**order, **more}, context)


FORMATS = {
    "avro": ("snappy", evolving_avro),
    "protobuf": ("lz4", lambda order, context: protobuf(ParseDict(order, Order()), context)),
    "json_schema": ("zstd", json_schema),
    "plain": ("gzip", lambda order, _: json.dumps(order)),
}

for topic, (codec, serialize) in FORMATS.items():
    producer = Producer({"bootstrap.servers": job["bootstrap"], "compression.type": codec, "transactional.id": topic})
    producer.init_transactions(60)
    # An aborted copy of the first orders comes first, and must not appear in any answer.
    # The topic that tests pushdown has none: its marker would bear today's time, and so be the first match of any older timestamp.
    aborted = [] if topic == "protobuf" else [(job["orders"][:10], producer.abort_transaction)]
    for orders, end in [*aborted, (job["orders"], producer.commit_transaction)]:
        producer.begin_transaction()
        for order in orders:
            n = order["count"]
            key = f"order-{n}"
            if topic == "avro":
                key = avro_key(key, SerializationContext(topic, MessageField.KEY))
            value = serialize(order, SerializationContext(topic, MessageField.VALUE))
            timestamp = job["firstTimestampMs"] + n * 1000
            producer.produce(topic, value, key, partition=n % 3, timestamp=timestamp, headers={"trace": f"t{n}."})
        producer.flush(60)
        end(60)
