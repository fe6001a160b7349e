"""The Python clients on a node that asks who they are: each writes a record and reads it back as a member of a group.

Usage: logins.py confluent|kafka-python. What it is asked is in test/compat/logins/access.ts.
"""

import logging
import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))

from host import serve

STAY_S_MAX = 15


def confluent():
    from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

    refusals = (KafkaError._AUTHENTICATION, KafkaError._SSL, KafkaError._ALL_BROKERS_DOWN)

    def settings(access, problems):
        config = {
            "bootstrap.servers": access["bootstrap"],
            "security.protocol": "sasl_ssl" if "mechanism" in access else "ssl",
            "ssl.ca.location": access["authorities"],
            "error_cb": lambda error: problems.append(error) if error.code() in refusals else None,
            "log_level": 0,
        }
        if "certificate" in access:
            config.update({"ssl.certificate.location": access["certificate"], "ssl.key.location": access["certificate"]})
        if "mechanism" in access:
            config["sasl.mechanism"] = access["mechanism"]
        if "token" in access:
            config["oauth_cb"] = lambda _: (access["token"], time.time() + 3600)
        elif "mechanism" in access:
            config.update({"sasl.username": access["user"], "sasl.password": access["password"]})
        return config

    def write(producer, topic, value, problems, patience_s=STAY_S_MAX):
        reports = []
        producer.produce(topic, value, on_delivery=lambda error, _: reports.append(error))
        end = time.time() + patience_s
        while not reports:
            producer.poll(0.05)
            if problems:
                raise KafkaException(problems[0])
            if time.time() > end:
                raise TimeoutError("nothing was acknowledged")
        if reports[0] is not None:
            raise KafkaException(reports[0])

    def enter(request):
        access, topic, value = request["access"], request["topic"], request["value"]
        problems, patience_s = [], request["patienceMs"] / 1000
        write(Producer(settings(access, problems)), topic, value, problems, patience_s)
        consumer = Consumer({**settings(access, problems), "group.id": request["group"], "auto.offset.reset": "earliest"})
        consumer.subscribe([topic])
        end = time.time() + patience_s
        try:
            while time.time() < end:
                message = consumer.poll(0.1)
                if message is None:
                    continue
                if message.error() is not None:
                    raise KafkaException(message.error())
                if message.value().decode() == value:
                    return value
        finally:
            consumer.close()
        raise TimeoutError("the record did not come back")

    def stay(request):
        problems = []
        producer = Producer(settings(request["access"], problems))
        return steadily(request["forMs"], lambda: write(producer, request["topic"], "again", problems))

    return enter, stay


def kafka_python():
    from kafka import KafkaConsumer, KafkaProducer

    try:
        from kafka.oauth import AbstractTokenProvider
    except ImportError:
        from kafka.net.sasl.oauth import AbstractTokenProvider

    class Token(AbstractTokenProvider):
        def __init__(self, token):
            self.text = token

        def token(self):
            return self.text

    said = []

    class Said(logging.Handler):
        def emit(self, record):
            said.append(record.getMessage())

    logging.getLogger("kafka").addHandler(Said(logging.WARNING))
    logging.getLogger("kafka").propagate = False

    def patience(ms):
        newest = {"bootstrap_timeout_ms": ms} if "bootstrap_timeout_ms" in KafkaProducer.DEFAULT_CONFIG else {}
        return {"max_block_ms": ms, **newest}

    def settings(access):
        config = {
            "bootstrap_servers": access["bootstrap"],
            "security_protocol": "SASL_SSL" if "mechanism" in access else "SSL",
            "ssl_cafile": access["authorities"],
        }
        if "certificate" in access:
            config.update(ssl_certfile=access["certificate"], ssl_keyfile=access["certificate"])
        if "mechanism" in access:
            config["sasl_mechanism"] = access["mechanism"]
        if "token" in access:
            config["sasl_oauth_token_provider"] = Token(access["token"])
        elif "mechanism" in access:
            config.update(sasl_plain_username=access["user"], sasl_plain_password=access["password"])
        return config

    def enter(request):
        access, topic, value = request["access"], request["topic"], request["value"]
        patience_s = request["patienceMs"] / 1000
        said.clear()
        try:
            producer = KafkaProducer(**settings(access), **patience(request["patienceMs"]))
            producer.send(topic, value.encode()).get(patience_s)
            producer.close()
        except Exception as error:
            # Some of its errors say little; what a person sees beside them is its log.
            raise type(error)("%s; its log: %s" % (error, " | ".join(said))) from error
        consumer = KafkaConsumer(topic, **settings(access), group_id=request["group"], auto_offset_reset="earliest")
        end = time.time() + patience_s
        try:
            # A long poll is the remedy for `pollEndsDuringRebalance` in harness/docs/client-defects.ts.
            while (left_s := end - time.time()) > 0:
                for batch in consumer.poll(timeout_ms=int(left_s * 1000) + 1).values():
                    if any(record.value.decode() == value for record in batch):
                        return value
        finally:
            consumer.close()
        raise TimeoutError("the record did not come back")

    def stay(request):
        producer = KafkaProducer(**settings(request["access"]))
        return steadily(request["forMs"], lambda: producer.send(request["topic"], b"again").get(STAY_S_MAX))

    return enter, stay


def steadily(for_ms, write):
    """Calls `write` every 50 ms for a while from its first time on; returns how often."""
    write()
    end, count = time.time() + for_ms / 1000, 1
    while time.time() < end:
        time.sleep(0.05)
        write()
        count += 1
    return count


enter, stay = {"confluent": confluent, "kafka-python": kafka_python}[sys.argv[1]]()
serve({"enter": enter, "stay": stay})
