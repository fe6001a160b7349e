"""Produces transactions to three topics until its input ends, aborts some, and keeps changing the schemas. See kills.ts.

It prints one line for each transaction whose outcome it knows, with the rows of a committed one. It fails if it can't know one.
"""

import json
import random
import select
import sys
import time

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

from cells import cell, kafka_columns
from outcome import until_known

bootstrap, registries, partitions, seed = sys.argv[1:]
TRANSACTIONS_PER_SCHEMA = 25
DAY_MS = 86_400_000
draw = random.Random(int(seed))
client = SchemaRegistryClient({"url": registries, "timeout": 20, "max.retries": 20, "retries.max.wait.ms": 2000})
producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": "kills", "transaction.timeout.ms": 300_000, "log_level": 0})


def serializers_of(version):
    """Each version has a field of its own. Version 2 also widens a column, and version 4 changes a type."""
    own = f"field_{version}"
    avro = {"n": "long" if version >= 2 else "int", "amount": "string" if version >= 4 else "int", own: "string"}
    schema = {"type": "record", "name": "Value", "fields": [{"name": name, "type": kind} for name, kind in avro.items()]}
    properties = {name: {"type": "string" if kind == "string" else "integer"} for name, kind in avro.items()}
    return {
        "avro": AvroSerializer(client, json.dumps(schema)),
        "json": JSONSerializer(json.dumps({"title": "Value", "type": "object", "properties": properties}), client),
        "raw": lambda value, _: json.dumps(value).encode(),
    }


def send(topic, serialize, version, n, rows):
    fields = {"n": n + (2**40 if version >= 2 else 0), "amount": str(n) if version >= 4 else n, f"field_{version}": f"text {n}"}
    value = serialize(fields, SerializationContext(topic, MessageField.VALUE))
    columns = {"_kafka_value": None if topic == "avro" else value}
    if topic != "raw":
        columns |= {"amount_v2" if name == "amount" and version >= 4 else name: item for name, item in fields.items()}
        columns["_kafka_schema_id"] = int.from_bytes(value[1:5], "big")

    def delivered(error, message):
        rows.append(None if error else [topic, cell({**columns, **kafka_columns(message, [])})])

    timestamp_ms = time.time_ns() // 1_000_000 - (DAY_MS if draw.random() < 0.05 else 0)
    producer.produce(topic, value, f"key {n}", draw.randrange(int(partitions)), delivered, timestamp=timestamp_ms)


for topic in ("avro", "json"):
    client.set_compatibility(f"{topic}-value", "NONE")
assert until_known(producer.init_transactions)
committed, version, sent = 0, -1, 0
while not select.select([sys.stdin], [], [], 0.25)[0]:
    if committed // TRANSACTIONS_PER_SCHEMA > version:
        version += 1
        serializers = serializers_of(version)
    rows = []
    producer.begin_transaction()
    for _ in range(draw.randint(1, 30)):
        topic = draw.choice(list(serializers))
        send(topic, serializers[topic], version, sent := sent + 1, rows)
    producer.flush()  # so that aborted records reach the log too
    if draw.random() < 0.75 and until_known(producer.commit_transaction):
        assert None not in rows
        committed += 1
        print(json.dumps({"version": version, "committed": rows, "aborted": 0}), flush=True)
    else:
        assert until_known(producer.abort_transaction)
        print(json.dumps({"version": version, "committed": [], "aborted": len(rows) - rows.count(None)}), flush=True)
