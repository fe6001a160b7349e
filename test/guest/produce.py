"""Writes records with librdkafka, and notes each acknowledged one: produce.py BOOTSTRAP TOPIC COUNT FILE…

Each FILE gets a line `PARTITION OFFSET VALUE` for each acknowledgement. None is flushed to disk.
"""

import sys
import uuid

from confluent_kafka import KafkaError, Producer
from confluent_kafka.admin import AdminClient, NewTopic

PARTITIONS = 3
UNACKNOWLEDGED_MAX = 20

bootstrap, topic, count, *names = sys.argv[1:]
files = [open(name, 'ab', buffering=0) for name in names]


def note(error, message):
    if error is not None:
        sys.exit(f'a record was refused: {error}')
    for file in files:
        file.write(b'%d %d %s\n' % (message.partition(), message.offset(), message.value()))


admin = AdminClient({'bootstrap.servers': bootstrap})
error = admin.create_topics([NewTopic(topic, PARTITIONS)])[topic].exception()
if error is not None and error.args[0].code() != KafkaError.TOPIC_ALREADY_EXISTS:
    raise error

producer = Producer({'bootstrap.servers': bootstrap, 'enable.idempotence': True})
prefix = uuid.uuid4().hex[:8]
for number in range(int(count)):
    producer.produce(topic, f'{prefix}-{number}', partition=number % PARTITIONS, on_delivery=note)
    while len(producer) >= UNACKNOWLEDGED_MAX:
        producer.poll(1)
producer.flush()
