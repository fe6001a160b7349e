"""The applications of librdkafka.ts. Each prints its outcome as its last line.

Usage: librdkafka.py APPLICATION BOOTSTRAP TOPIC CLIENT_ID [--remedy]
"""

import contextlib
import select
import sys

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

application, bootstrap, topic, client_id = sys.argv[1:5]
with_remedy = sys.argv[-1] == "--remedy"
COMMON = {"bootstrap.servers": bootstrap, "client.id": client_id, "log_level": 0}
# Several heartbeats, after each of which a consumer could have recovered.
STALL_S = 20
# What `close` commits depends on a race between two of the client's threads.
RACES = 20


def subscribe(settings=None):
    consumer = Consumer({**COMMON, "group.id": topic, "auto.offset.reset": "earliest", **(settings or {})})
    consumer.subscribe([topic])
    return consumer


def next_record(consumer):
    message = consumer.poll()
    if message.error():
        raise KafkaException(message.error())
    return message


def close_early():
    producer = Producer({**COMMON, "transactional.id": topic})
    producer.init_transactions()
    producer.begin_transaction()
    for _ in range(10):
        producer.produce(topic, "value")
    producer.commit_transaction()
    # With read_committed, which is the default, the records arrive together with their marker.
    groups = [{"group.id": f"{topic}-{i}"} for i in range(RACES)]
    for consumer in [subscribe({**group, "enable.auto.offset.store": not with_remedy}) for group in groups]:
        record = next_record(consumer)
        if with_remedy:
            consumer.store_offsets(record)
        consumer.close()
    successors = [Consumer({**COMMON, **group}) for group in groups]
    committed = [successor.committed([TopicPartition(topic, 0)])[0].offset for successor in successors]
    return f"received {record.offset()}, committed {max(committed)}"


def slow():
    """Is busy with its first record until standard input ends, and then reads up to offset 11. A line starts metadata refreshes."""
    settings = {"auto.offset.reset": "error"} if with_remedy else {}
    starter = Consumer({**COMMON, "group.id": topic})
    starter.commit(offsets=[TopicPartition(topic, partition, 0) for partition in (0, 1)], asynchronous=False)
    starter.close()
    consumer = subscribe(settings)
    offsets = [next_record(consumer).offset()]
    print("busy", flush=True)
    sys.stdin.readline()
    while not select.select([sys.stdin], [], [], 0.2)[0]:
        # Stands for the metadata refreshes that other partitions' leader changes cause. It does not wait for the response.
        with contextlib.suppress(KafkaException):
            consumer.list_topics(topic, 0)
    while offsets[-1] < 10:
        offsets.append(next_record(consumer).offset())
    print("waiting", flush=True)
    try:
        offsets.append(next_record(consumer).offset())
    except KafkaException as failure:
        assert with_remedy and failure.args[0].code() == KafkaError._AUTO_OFFSET_RESET, failure
        consumer.close()
        consumer = subscribe(settings)
        offsets.append(next_record(consumer).offset())
    consumer.close()
    return f"received {' '.join(map(str, offsets))}"


def join():
    consumer = subscribe()
    error = consumer.poll().error()
    assert "Failed to fetch committed offsets" in str(error), error
    if with_remedy:
        consumer.close()
        consumer = subscribe()
    record = next_record(consumer) if with_remedy else consumer.poll(STALL_S)
    consumer.close()
    return "received nothing" if record is None else f"received {record.offset()}"


print({"close-early": close_early, "slow": slow, "join": join}[application]())
