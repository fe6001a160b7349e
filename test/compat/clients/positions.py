"""Follows partition 0 with librdkafka, outside a group, and prints the offset and value of each record.

Usage: positions.py BOOTSTRAP TOPIC [OFFSET EPOCH]
With a position, it seeks there after its first record, which makes librdkafka validate that position.
"""

import sys

from confluent_kafka import Consumer, TopicPartition

bootstrap, topic, *position = sys.argv[1:]
# The group is never joined, and has no offsets. A reset would skip to the end.
settings = {"group.id": topic, "enable.auto.commit": False, "auto.offset.reset": "latest", "log_level": 0}
consumer = Consumer({"bootstrap.servers": bootstrap, **settings})
consumer.assign([TopicPartition(topic, 0, 0)])
while True:
    record = consumer.poll()
    if record.error():
        print(record.error(), file=sys.stderr, flush=True)
        continue
    print(record.offset(), record.value().decode(), flush=True)
    if position:
        consumer.seek(TopicPartition(topic, 0, int(position[0]), leader_epoch=int(position[1])))
        position = None
