"""The librdkafka clients of bench/many-brokers.ts. Each uses every partition, prints one line, and idles until its input ends.

    librdkafka.py producer|consumer BOOTSTRAP
"""

import select
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

TOPIC = "wide"
PARTITIONS = 256


def idle(client):
    print("ready", flush=True)
    while not select.select([sys.stdin], [], [], 0)[0]:
        client.poll(0.5)


def producer(bootstrap):
    client = Producer({"bootstrap.servers": bootstrap, "enable.metrics.push": False})
    errors = []
    for partition in range(PARTITIONS):
        client.produce(TOPIC, b"x" * 1000, partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert client.flush(60) == 0 and not any(errors)
    idle(client)


def consumer(bootstrap):
    client = Consumer({"bootstrap.servers": bootstrap, "enable.metrics.push": False, "group.id": "g", "enable.auto.commit": False})
    client.assign([TopicPartition(TOPIC, partition, OFFSET_BEGINNING) for partition in range(PARTITIONS)])
    seen = set()
    while len(seen) < PARTITIONS:
        seen.update(message.partition() for message in client.consume(1000, 0.5) if message.error() is None)
    idle(client)


{"producer": producer, "consumer": consumer}[sys.argv[1]](sys.argv[2])
