"""Copies a topic exactly once with librdkafka, and aborts every fifth transaction on purpose.

Usage: confluent-copy.py BOOTSTRAP INPUT OUTPUT TRANSACTIONAL_ID
"""

import itertools
import sys
import time

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

bootstrap, source, sink, transactional_id = sys.argv[1:]


def retrying(call):
    while True:
        try:
            return call()
        except KafkaException as failure:
            if not failure.args[0].retriable():
                raise
            print("retrying:", failure, flush=True)


producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": transactional_id})
retrying(lambda: producer.init_transactions(30))
consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": "copy",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "session.timeout.ms": 10000,
        "heartbeat.interval.ms": 1000,
    }
)
# Received and not committed yet. After a rebalance the consumer starts again at the committed offsets.
pending = []
consumer.subscribe([source], on_revoke=lambda *_: pending.clear())

for number in itertools.count():
    message = consumer.poll(0.2)
    while message is not None:
        if message.error() is None:
            pending.append(message)
        else:
            print("consuming:", message.error(), flush=True)
        message = consumer.poll(0)
    if not pending:
        continue
    producer.begin_transaction()
    try:
        for message in pending:
            producer.produce(sink, message.value(), message.key(), partition=message.partition())
        ends = {message.partition(): message.offset() + 1 for message in pending}
        offsets = [TopicPartition(source, partition, end) for partition, end in ends.items()]
        retrying(lambda: producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), 30))
        time.sleep(0.1)  # so that most kills hit an open transaction
        if number % 5 != 0:
            retrying(lambda: producer.commit_transaction(30))
            pending.clear()
            continue
    except KafkaException as failure:
        if failure.args[0].fatal():
            raise
        print("aborting:", failure, flush=True)
    retrying(lambda: producer.abort_transaction(30))
