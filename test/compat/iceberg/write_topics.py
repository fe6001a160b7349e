"""Produces the next records of every topic for each line of input, and prints the rows that they must become. See topics.ts."""

import itertools
import json
import sys

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient

from cells import cell, kafka_columns
from evolution_topics import avro_evolution, json_schema_evolution, plain_json_evolution, protobuf_evolution
from records import Record, Serializers
from type_topics import avro_types, json_types, protobuf_types, raw_records

TOPICS = {
    "avro_types": avro_types,
    "protobuf_types": protobuf_types,
    "json_types": json_types,
    "raw.records-v1": raw_records,
    "avro_evolution": avro_evolution,
    "protobuf_evolution": protobuf_evolution,
    "json_schema_evolution": json_schema_evolution,
    "plain_json_evolution": plain_json_evolution,
}
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
PARTITIONS = 2
# All within 2026-01-15, because only the files of one day are merged.
TIMESTAMPS_MS = itertools.count(1_768_435_200_000, 1001)


def send(producer, topic, record, rows):
    def delivered(error, message):
        assert error is None, error
        rows.append(cell({**kafka_columns(message, record.headers), **record.columns}))

    partition = len(producer) % PARTITIONS
    timestamp_ms = record.timestamp_ms or next(TIMESTAMPS_MS)
    producer.produce(topic, record.value, record.key, partition, delivered, timestamp=timestamp_ms, headers=record.headers)


def main(bootstrap, registry, *names):
    client = SchemaRegistryClient({"url": registry, "timeout": 120})
    topics = {name: TOPICS[name](Serializers(client, name)) for name in names}
    for step, _ in enumerate(sys.stdin):
        producer = Producer({"bootstrap.servers": bootstrap, "enable.idempotence": True, "compression.type": CODECS[step % len(CODECS)]})
        rows = {name: [] for name in topics}
        for name, steps in topics.items():
            # A topic that has run out of steps gets tombstones, each of which adds a small file.
            for record in next(steps, [Record(None, {}, key=b"filler")]):
                send(producer, name, record, rows[name])
        assert producer.flush(120) == 0
        print(json.dumps(rows), flush=True)


main(*sys.argv[1:])
