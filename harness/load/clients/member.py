"""confluent_kafka (librdkafka) as a member of a consumer group (member.ts tells the protocol); it commits by itself, else stock."""

import os
import sys
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../../src/chaos/clients"))
from load import access  # noqa: E402

COMMIT_EVERY = int(sys.argv[5]) / 1000 if len(sys.argv) > 5 else 0.2
# That a node is away, which is no error of the cluster.
AWAY = (KafkaError._TRANSPORT, KafkaError._ALL_BROKERS_DOWN)

bootstrap, topic, group, name = sys.argv[1:5]
over = threading.Event()


def say(*words):
    sys.stdout.write(" ".join(str(word).replace("\n", " ") for word in words) + "\n")
    sys.stdout.flush()


def listen():
    sys.stdin.read()
    over.set()


def failed(error):
    say("disconnected" if error.code() in AWAY else "failed", "client", error)


def share(_, partitions):
    say("share", *(place.partition for place in partitions))


def poll(count):
    """Holds records for less time than `Consumer.consume`, so a leader change drops them more rarely (docs/internals/failures.md)."""
    for i in range(count):
        message = consumer.poll(0.1 if i == 0 else 0)
        if message is None:
            return
        yield message


consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "client.id": name,
        "group.id": group,
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "error_cb": failed,
        "log_level": 0,
        **access(),
    }
)
consumer.subscribe([topic], on_assign=share)
threading.Thread(target=listen, daemon=True).start()
committed, uncommitted = time.time(), False
while not over.is_set():
    given = {}
    for message in poll(1000):
        if message.error() is not None:
            say("failed", "poll", message.error())
            continue
        token = message.value().split(b"\n", 1)[0].decode()
        given.setdefault(message.partition(), []).extend((message.offset(), token))
    for partition, records in given.items():
        uncommitted = True
        say("given", partition, *records)
    if uncommitted and time.time() - committed >= COMMIT_EVERY:
        committed = time.time()
        try:
            consumer.commit(asynchronous=False)
            uncommitted = False
        except KafkaException as error:
            say("failed", "commit", error)
consumer.close()
