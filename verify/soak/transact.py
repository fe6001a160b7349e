"""Produces transactions until its input has a line, and aborts a quarter of them. Usage: transact.py BOOTSTRAP NAME SEED PARTITIONS TOPIC...

Prints `acknowledged` or `aborted` for each transaction, the time, and `N:TOPIC:PARTITION:OFFSET` for each of its records. Record N has
the value `NAME/N`. Its last line is `end`, after which it waits for the end of its input. It fails if it can't know an outcome.
"""

import random
import select
import sys
import time

from confluent_kafka import Producer

from load import access
from outcome import until_known

bootstrap, name, seed, partitions, *topics = sys.argv[1:]
draw = random.Random(int(seed))
settings = {"bootstrap.servers": bootstrap, "transactional.id": name, "transaction.timeout.ms": 300_000, "log_level": 0}
producer = Producer({**settings, **access()})
assert until_known(producer.init_transactions)
sent = 0
while not select.select([sys.stdin], [], [], 0.5)[0]:
    records = [[n, draw.choice(topics), draw.randrange(int(partitions)), -1] for n in range(sent, sent + draw.randint(2, 16))]
    sent += len(records)
    producer.begin_transaction()
    for record in records:
        n, topic, partition, _ = record

        def delivered(error, message, record=record):
            if error is None and message.offset() is not None:
                record[3] = message.offset()

        producer.produce(topic, f"{name}/{n}\n".ljust(200, "x"), f"key {n}", partition, delivered)
    producer.flush()  # so that aborted records reach the log too
    is_committed = draw.random() < 0.75 and until_known(producer.commit_transaction)
    assert is_committed or until_known(producer.abort_transaction)
    words = (":".join(map(str, record)) for record in records)
    print("acknowledged" if is_committed else "aborted", time.time_ns() // 1_000_000, *words, flush=True)
print("end", flush=True)
sys.stdin.read()
