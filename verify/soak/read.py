"""Reads the committed records of whole topics with librdkafka. Usage: read.py BOOTSTRAP TOPIC...

Prints `TOPIC PARTITION OFFSET TOKEN` for each record, where TOKEN is the value's first line, and `end` once every partition has
reached its end, or a record that is newer than this process. It then waits for the end of its input.
It fails after five minutes without progress.
"""

import sys
import time

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

from load import access

bootstrap, *topics = sys.argv[1:]
started_ms = time.time() * 1000
consumer = Consumer(
    {
        "bootstrap.servers": bootstrap,
        "group.id": "soak-reader",
        "enable.auto.commit": False,
        "enable.partition.eof": True,
        "auto.offset.reset": "error",
        "isolation.level": "read_committed",
        "check.crcs": True,
        "log_level": 0,
        **access(),
    }
)
known = consumer.list_topics(timeout=300).topics
unread = {(topic, partition) for topic in topics for partition in known[topic].partitions}
consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for topic, partition in unread])
progressed, last_error = time.time(), None
while unread:
    if time.time() - progressed > 300:
        sys.exit(f"no progress in {len(unread)} partitions, such as {min(unread)}; the last error was {last_error}")
    for message in consumer.consume(5000, 0.2):
        place, error = (message.topic(), message.partition()), message.error()
        if error is not None and error.code() != KafkaError._PARTITION_EOF:
            last_error = error
        elif place in unread:
            progressed = time.time()
            # librdkafka reports the end only after an empty fetch, which a busy partition never returns.
            if error is None and message.timestamp()[1] <= started_ms:
                print(*place, message.offset(), message.value().split(b"\n", 1)[0].decode())
            else:
                unread.remove(place)
consumer.close()
print("end", flush=True)
sys.stdin.read()
