"""Learns the outcome of a transactional call of confluent_kafka."""

from confluent_kafka import KafkaException


def until_known(end):
    """Returns False if the transaction must be aborted instead."""
    while True:
        try:
            end(60)
            return True
        except KafkaException as exception:
            if exception.args[0].txn_requires_abort():
                return False
            if not exception.args[0].retriable():
                raise
