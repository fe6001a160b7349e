"""The applications of a cluster that is migrated, on librdkafka. Usage: applications.py ROLE BOOTSTRAP

A role prints "ready" when it is connected, and finishes when its standard input ends. It exits with an error if a record fails.
"""

import itertools
import select
import sys

from confluent_kafka import Consumer, KafkaException, Producer

role, bootstrap = sys.argv[1:]
COMMON = {"bootstrap.servers": bootstrap, "log_level": 2, "topic.metadata.refresh.interval.ms": 2000}
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]


def say(*words):
    print(*words, flush=True)


def input_has_ended(wait_seconds):
    return bool(select.select([sys.stdin], [], [], wait_seconds)[0])


def check_delivery(error, _message):
    if error:
        raise KafkaException(error)


def producer(**settings):
    named = {name.replace("_", "."): value for name, value in settings.items()}
    return Producer({**COMMON, "enable.idempotence": True, "on_delivery": check_delivery, **named})


def transactional_producer():
    writer = producer(transactional_id=role, transaction_timeout_ms=900_000)
    writer.init_transactions()
    return writer


def writers():
    """Every codec, headers and tombstones."""
    producers = [producer(compression_codec=codec) for codec in CODECS]
    for n in itertools.count():
        writer = producers[n % len(producers)]
        for topic in ["codecs", "trimmed", "growing"]:
            for i in range(3):
                writer.produce(topic, f"value {n} " * 20, f"{n}.{i}", headers={"round": str(n)})
        writer.produce("compacted", None if n % 11 == 0 else str(n), str(n % 17))
        writer.flush()
        if n == 50:
            say("ready")
        if input_has_ended(0.05):
            return


def transactions():
    """Aborts every third transaction."""
    writer = transactional_producer()
    for n in itertools.count():
        writer.begin_transaction()
        for partition in range(2):
            writer.produce("transactions", f"transaction {n}", partition=partition)
        writer.flush()
        (writer.commit_transaction if n % 3 else writer.abort_transaction)()
        if n == 5:
            say("ready")
        if input_has_ended(0.1):
            return


def open_transaction():
    writer = transactional_producer()
    writer.begin_transaction()
    writer.produce("transactions", "held open", partition=0)
    writer.flush()
    say("ready")
    sys.stdin.read()
    writer.commit_transaction()


def early_producers():
    """Producers that get their ids at once, and write to the linked topic only at the end."""
    producers = [producer() for _ in range(8)]
    for writer in producers:
        writer.produce("local", "connected")
        writer.flush()
    say("ready")
    sys.stdin.read()
    for (n, writer), partition in itertools.product(enumerate(producers), range(3)):
        writer.produce("codecs", f"early {n}", partition=partition)
        writer.flush()


def group():
    """Prints each record's partition and offset, and commits it."""
    settings = {"group.id": "billing", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 200}
    consumer = Consumer({**COMMON, **settings})
    consumer.subscribe(["codecs"], on_assign=lambda *_: say("ready"))
    while not input_has_ended(0):
        message = consumer.poll(0.1)
        if message is None:
            continue
        say(*(["error", message.error()] if message.error() else ["read", message.partition(), message.offset()]))
    consumer.close()


ROLES = [writers, transactions, open_transaction, early_producers, group]
{function.__name__: function for function in ROLES}[role]()
