"""The application of kafka-python.ts, which reads two records.

Usage: kafka_python.py BOOTSTRAP TOPIC CLIENT_ID [--remedy]
"""

import sys
import time

from kafka import KafkaConsumer

bootstrap, topic, client_id = sys.argv[1:4]
LONG_POLL_MS = 100_000
POLL_MS = LONG_POLL_MS if sys.argv[-1] == "--remedy" else 200
STALL_S = 20

consumer = KafkaConsumer(
    topic,
    bootstrap_servers=bootstrap.split(","),
    client_id=client_id,
    group_id=topic,
    auto_offset_reset="earliest",
    metadata_max_age_ms=1000,
)
assert consumer.poll(LONG_POLL_MS)
print("joined", flush=True)
records, end = {}, time.time() + STALL_S
while not records and time.time() < end:
    records = consumer.poll(POLL_MS)
print("received a record" if records else "received nothing")
consumer.close()
