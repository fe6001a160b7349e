"""The mock cluster and the librdkafka clients of bench/many-brokers.ts. Each prints one line, and runs until its input ends.

    librdkafka.py mock BROKERS | producer BOOTSTRAP | consumer BOOTSTRAP
"""

import ctypes
import select
import sys

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

TOPIC = "wide"
PARTITIONS = 256


def mock(brokers):
    """Runs librdkafka's mock brokers, which listen on loopback. The Python package loads them, but has no API for them."""
    with open("/proc/self/maps") as maps:
        library = ctypes.CDLL(next(line.split()[-1] for line in maps if "/librdkafka" in line))
    library.rd_kafka_new.restype = library.rd_kafka_mock_cluster_new.restype = ctypes.c_void_p
    library.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
    handle = ctypes.c_void_p(library.rd_kafka_new(0, None, ctypes.create_string_buffer(512), 512))
    cluster = ctypes.c_void_p(library.rd_kafka_mock_cluster_new(handle, brokers))
    assert library.rd_kafka_mock_topic_create(cluster, TOPIC.encode(), PARTITIONS, 1) == 0
    for partition in range(PARTITIONS):
        assert library.rd_kafka_mock_partition_set_leader(cluster, TOPIC.encode(), partition, 1 + partition % brokers) == 0
    print(library.rd_kafka_mock_cluster_bootstraps(cluster).decode().split(",")[0], flush=True)
    sys.stdin.read()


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


role, argument = sys.argv[1:]
if role == "mock":
    mock(int(argument))
else:
    {"producer": producer, "consumer": consumer}[role](argument)
