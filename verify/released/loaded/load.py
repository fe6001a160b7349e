"""The applications of a loaded upgrade, with Confluent's client. They are never restarted. See load.ts.

A producer writes numbers to `events`. A share group works on them. An exactly-once pipeline copies them to `orders` as Avro, and aborts every
fifth transaction. A group of the consumer protocol reads the orders. The pipeline also writes to the compacted topic `balances`, and idempotent
producers write to the compacted topic `latest`.
"""

import json
import os
import sys
import threading
import time
import traceback

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, ShareConsumer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext

PROPERTIES, BOOTSTRAP, REGISTRY = sys.argv[1:]
SCHEMA = json.dumps({"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]})
# librdkafka does not mark these as retriable when it fetches committed offsets.
COORDINATOR_MOVED = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.COORDINATOR_LOAD_IN_PROGRESS, KafkaError._TRANSPORT)
ORDERS = SerializationContext("orders", MessageField.VALUE)

with open(PROPERTIES, encoding="utf8") as file:
    COMMON = dict(line.strip().split("=", 1) for line in file if not line.startswith("#"))
COMMON.update({"bootstrap.servers": BOOTSTRAP, "enable.metrics.push": False, "log_level": 2})
READING = {**COMMON, "auto.offset.reset": "earliest"}

schemas = SchemaRegistryClient({"url": REGISTRY, "basic.auth.user.info": f"{COMMON['sasl.username']}:{COMMON['sasl.password']}"})
seen = {"acknowledged": [], "failed": [], "worked": [], "read": [], "latest": [], "balances": []}
stop_producing, stop_consuming = threading.Event(), threading.Event()


def produce():
    def delivered(error, message):
        if error:
            seen["failed"].append(str(error))
        else:
            seen["acknowledged"].append({"partition": message.partition(), "offset": message.offset(), "id": int(message.key())})

    producer = Producer({**COMMON, "enable.idempotence": True, "linger.ms": 250})
    number = 0
    while not stop_producing.wait(0.05):
        producer.produce("events", key=str(number), value=json.dumps({"id": number}), on_delivery=delivered)
        producer.poll(0)
        number += 1
    assert producer.flush(200) == 0


def keyed(message):
    return {"offset": message.offset(), "key": message.key().decode(), "value": message.value() and message.value().decode()}


def entry_of(number):
    """Most keys are overwritten. Some are written once, and every second of those is deleted."""
    key = {0: f"kept-{number}", 1: f"deleted-{number}", 2: f"deleted-{number - 1}"}.get(number % 10, f"hot-{number % 10}")
    return {"key": key, "value": None if number % 10 == 2 else str(number)}


def overwrite():
    """One producer lives as long as the run. Others write one record and expire, and compaction removes their records."""

    def delivered(error, message):
        if error:
            seen["failed"].append(str(error))
        else:
            seen["latest"].append(keyed(message))

    options = {**COMMON, "enable.idempotence": True}
    producer = Producer(options)
    number = 0
    while not stop_producing.wait(0.2):
        producer.produce("latest", **entry_of(number), on_delivery=delivered)
        producer.poll(0)
        if number % 25 == 0:
            brief = Producer(options)
            brief.produce("latest", key="brief", value=str(number), on_delivery=delivered)
            assert brief.flush(200) == 0
        number += 1
    assert producer.flush(200) == 0


def retrying(call):
    while True:
        try:
            return call()
        except KafkaException as error:
            if not error.args[0].retriable() and error.args[0].code() not in COORDINATOR_MOVED:
                raise
            time.sleep(0.1)


def records_of(messages):
    for message in messages:
        if message.error():
            raise KafkaException(message.error())
    return list(messages)


def copy():
    serialize = AvroSerializer(schemas, SCHEMA)
    producer = Producer({**COMMON, "transactional.id": "pipeline"})
    retrying(producer.init_transactions)
    consumer = Consumer({**READING, "group.id": "pipeline", "enable.auto.commit": False})
    consumer.subscribe(["events"])
    transactions = 0
    while not stop_consuming.is_set():
        messages = records_of(consumer.consume(1000, 0.5))
        if not messages:
            continue
        transactions += 1
        producer.begin_transaction()
        balances = []
        try:
            for message in messages:
                producer.produce("orders", key=message.key(), value=serialize(json.loads(message.value()), ORDERS))
                producer.produce("balances", **entry_of(int(message.key())), on_delivery=lambda _, sent, into=balances: into.append(keyed(sent)))
            offsets = consumer.position(consumer.assignment())
            retrying(lambda: producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata()))
            if transactions % 5 != 0:
                retrying(producer.commit_transaction)
                seen["balances"].extend(balances)
                continue
            producer.flush()
        except KafkaException as error:
            if not error.args[0].txn_requires_abort():
                raise
        retrying(producer.abort_transaction)
        for position in retrying(lambda: consumer.committed(consumer.assignment())):
            position.offset = position.offset if position.offset >= 0 else OFFSET_BEGINNING
            consumer.seek(position)
    consumer.close()


def read():
    deserialize = AvroDeserializer(schemas)
    consumer = Consumer({**READING, "group.id": "readers", "group.protocol": "consumer"})
    consumer.subscribe(["orders"])
    positions = set()
    while not stop_consuming.is_set():
        for message in records_of(consumer.consume(1000, 0.5)):
            # A member that was fenced reads from its committed offsets again.
            if (message.partition(), message.offset()) in positions:
                continue
            positions.add((message.partition(), message.offset()))
            seen["read"].append({"partition": message.partition(), "offset": message.offset(), **deserialize(message.value(), ORDERS)})
    consumer.close()


def work():
    consumer = ShareConsumer({**COMMON, "group.id": "workers"})
    consumer.subscribe(["events"])
    while not stop_consuming.is_set():
        seen["worked"].extend(int(message.key()) for message in records_of(consumer.poll(0.5)))
    consumer.close()


def start(application):
    def run():
        try:
            application()
        except BaseException:
            traceback.print_exc()
            os._exit(1)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread


producing = [start(application) for application in (produce, overwrite)]
consuming = [start(application) for application in (copy, read, work)]
for request in sys.stdin:
    if request == "stop producing\n":
        stop_producing.set()
        for thread in producing:
            thread.join()
    if request == "stop consuming\n":
        stop_consuming.set()
        for thread in consuming:
            thread.join()
    counts = {"acknowledged": len(seen["acknowledged"]), "processed": min(len(set(seen["worked"])), len({one["id"] for one in seen["read"]}))}
    print(json.dumps(counts if request == "count\n" else seen), flush=True)
