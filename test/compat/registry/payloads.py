"""Confluent's Python serializers and producer, for suites/payloads.ts. The argument is a JSON job, and the outcome is printed as JSON."""

import itertools
import json
import os
import random
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import SchemaRegistryClient, header_schema_id_serializer, prefix_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

sys.path.insert(0, ".")
from shop.order_pb2 import Order

AVRO = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "item", "type": ["null", "string"]},
        {"name": "count", "type": "long"},
        {"name": "price", "type": "double"},
        {"name": "lines", "type": {"type": "map", "values": {"type": "array", "items": "int"}}},
    ],
}
JSON = {
    "title": "Order",
    "type": "object",
    "properties": {"item": {"type": "string", "pattern": "^[^\\-]"}, "count": {"type": "integer"}, "price": {"type": "number"}},
    "required": ["count"],
}

job = json.loads(sys.argv[1])
schemas = SchemaRegistryClient({"url": job["url"]})
draw = random.Random(1)


def order(count):
    item = draw.choice(["thé", "日本", "😀", "a\u0000b", "x" * 300])
    lines = {f"l{i}": [draw.randint(-(2**31), 2**31 - 1) for _ in range(i)] for i in range(draw.randint(0, 3))}
    return {"item": item, "count": count, "price": draw.choice([19.99, -0.0, 1e300, 5e-324]), "lines": lines}


def serializer(format, place, **conf):
    conf["schema.id.serializer"] = header_schema_id_serializer if place == "header" else prefix_schema_id_serializer
    if format == "AVRO":
        return AvroSerializer(schemas, json.dumps(AVRO), conf=conf)
    if format == "JSON":
        return JSONSerializer(json.dumps(JSON), schemas, conf=conf)
    inner = ProtobufSerializer(Order, schemas, conf)

    def serialize(record, context):
        # The first record has only defaults, so its payload is empty.
        message = Order()
        if record["count"] > 0:
            lines = {name: Order.Line(sizes=sizes) for name, sizes in record["lines"].items()}
            message = Order(item=record["item"], count=-record["count"], lines=lines, card="c")
            message.placed.seconds = 2**40
        return inner(message, context)

    return serialize


def producer(**conf):
    return Producer({"bootstrap.servers": job["bootstrap"], "enable.idempotence": True, "log_level": 0, **conf})


def matrix():
    """Valid keys and values in every format, place of the id and codec, each followed by a truncated value."""
    outcomes = {}
    for codec in ["none", "gzip", "snappy", "lz4", "zstd"]:
        client = producer(**{"compression.type": codec, "linger.ms": 20, "transactional.id": f"matrix-{codec}"})
        client.init_transactions()
        careless = producer(**{"compression.type": codec})
        for format, place in itertools.product(["AVRO", "JSON", "PROTOBUF"], ["prefix", "header"]):
            serialize = serializer(format, place)
            counts = outcomes[f"{format} {place} {codec}"] = {}

            def count(error, _message, counts=counts):
                name = error.name() if error else "stored"
                counts[name] = counts.get(name, 0) + 1

            def send(client, i, cut=None):
                headers = []
                key = serialize(order(i), SerializationContext(format, MessageField.KEY, headers))
                value = serialize(order(i), SerializationContext(format, MessageField.VALUE, headers))
                client.produce(format, key=key, value=None if i == 7 else value[:cut], headers=headers, on_delivery=count)

            client.begin_transaction()
            for i in range(job["records"]):
                send(client, i)
            client.commit_transaction()
            send(careless, 1, cut=-1)
            careless.flush()
    return outcomes


def steady():
    """Until the file `stop` exists, one producer sends valid records, and another invalid ones. The schema keeps changing."""
    good, bad = producer(**{"compression.type": "lz4", "linger.ms": 5}), producer(**{"message.timeout.ms": 3000})
    outcome = {"sent": 0, "acknowledged": 0, "errors": [], "refused": 0, "invalidStored": 0, "versions": 0}

    def on_good(error, _message):
        if error:
            outcome["errors"].append(str(error))
        else:
            outcome["acknowledged"] += 1

    def on_bad(error, _message):
        if error is None:
            outcome["invalidStored"] += 1
        elif error.name() == "INVALID_RECORD":
            outcome["refused"] += 1

    context = SerializationContext("steady", MessageField.VALUE)
    serialize = None
    while not os.path.exists("stop"):
        if outcome["sent"] % 1000 == 0:
            fields = AVRO["fields"] + [{"name": f"v{outcome['versions']}", "type": "int", "default": 0}]
            through = SchemaRegistryClient({"url": draw.choice(job["urls"]), "timeout": 5, "max.retries": 0})
            newer = AvroSerializer(through, json.dumps({**AVRO, "fields": fields}))
            try:
                newer(order(0), context)
                serialize = newer
                outcome["versions"] += 1
            except Exception:
                # That node is down, so the previous version stays in use.
                if serialize is None:
                    raise
        for _ in range(100):
            value = serialize(order(outcome["sent"]), context)
            good.produce("steady", key=str(outcome["sent"]), value=value, partition=outcome["sent"] % 3, on_delivery=on_good)
            outcome["sent"] += 1
        bad.produce("steady", key="invalid", value=value + b"\0", partition=draw.randrange(3), on_delivery=on_bad)
        good.poll(0)
        bad.poll(0)
        time.sleep(0.05)
    good.flush(120)
    bad.flush(10)
    return {**outcome, "keys": stored_keys("steady", 3)}


def stored_keys(topic, partitions):
    consumer = Consumer({"bootstrap.servers": job["bootstrap"], "group.id": "check", "enable.partition.eof": True, "log_level": 0})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(partitions)])
    keys, ended = [[] for _ in range(partitions)], set()
    while len(ended) < partitions:
        message = consumer.poll()
        if message.error() is None:
            keys[message.partition()].append(message.key().decode())
        elif message.error().name() == "_PARTITION_EOF":
            ended.add(message.partition())
    consumer.close()
    return keys


json.dump(globals()[job["run"]](), sys.stdout)
