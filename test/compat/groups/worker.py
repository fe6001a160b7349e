"""A librdkafka group member that reports what it does. See workers.ts for the arguments and events."""

import sys
import threading
import time

from confluent_kafka import AcknowledgeType, Consumer, ShareConsumer

POLL_S = 0.5
WORK_S = 0.1

protocol, bootstrap, topic, group = sys.argv[1:]
config = {"bootstrap.servers": bootstrap, "group.id": group, "enable.metrics.push": False}
stopping = threading.Event()


def stop_with_input():
    sys.stdin.read()
    stopping.set()


def report(event, partition, offset=-1):
    print(f"{time.time_ns() // 1_000_000} {event} {partition} {offset}", flush=True)


def reporter(event):
    def callback(_consumer, partitions):
        for one in partitions:
            report(event, one.partition)

    return callback


def is_record(message):
    if message.error() is not None:
        print(message.error(), file=sys.stderr)
    return message.error() is None


def consume():
    consumer = Consumer(
        {
            **config,
            "group.protocol": protocol,
            "auto.offset.reset": "earliest",
            "auto.commit.interval.ms": 500,
            "enable.auto.offset.store": False,  # the remedy for `close` in harness/docs/client-defects.ts
            **({"heartbeat.interval.ms": 500} if protocol == "classic" else {}),
        }
    )
    consumer.subscribe([topic], on_assign=reporter("assigned"), on_revoke=reporter("revoked"))
    while not stopping.is_set():
        message = consumer.poll(POLL_S)
        if message is not None and is_record(message):
            report("read", message.partition(), message.offset())
            consumer.store_offsets(message)
    consumer.close()


def verdict_of(record):
    if record.value() != b"RETRY":
        return record.value().decode()
    return "RELEASE" if record.delivery_count() == 1 else "ACCEPT"


def share():
    consumer = ShareConsumer({**config, "share.acknowledgement.mode": "explicit"})
    consumer.subscribe([topic])
    while not stopping.is_set():
        records = [message for message in consumer.poll(POLL_S) if is_record(message)]
        if not records:
            continue
        for record in records:
            report("read", record.partition(), record.offset())
        time.sleep(WORK_S)
        for record in records:
            if verdict_of(record) == "ACCEPT":
                report("accepting", record.partition(), record.offset())
            consumer.acknowledge(record, getattr(AcknowledgeType, verdict_of(record)))
        confirmed = {one.partition for one, error in consumer.commit_sync().items() if error is None}
        for record in records:
            if verdict_of(record) == "ACCEPT" and record.partition() in confirmed:
                report("accepted", record.partition(), record.offset())
    consumer.close()


threading.Thread(target=stop_with_input, daemon=True).start()
if protocol == "share":
    share()
else:
    consume()
