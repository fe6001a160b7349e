"""Confluent's Python serializers. See serializers.ts for the jobs."""

import base64
import json
import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf.json_format import MessageToDict, ParseDict

sys.path.insert(0, ".")
from shop.order_pb2 import Order


def write(job, client, context):
    conf = {"auto.register.schemas": job["register"]}
    if job["format"] == "PROTOBUF":
        return ProtobufSerializer(Order, client, conf)(ParseDict(job["record"], Order()), context)
    schema = Schema.from_dict(job["schema"])
    if job["format"] == "AVRO":
        return AvroSerializer(client, schema, conf=conf)(job["record"], context)
    return JSONSerializer(schema, client, conf=conf)(job["record"], context)


def read(job, client, context):
    value = base64.b64decode(job["value"])
    if job["format"] == "PROTOBUF":
        return MessageToDict(ProtobufDeserializer(Order, schema_registry_client=client)(value, context))
    if job["format"] == "AVRO":
        return AvroDeserializer(client)(value, context)
    return JSONDeserializer(None, schema_registry_client=client)(value, context)


def perform(job):
    client = SchemaRegistryClient({"url": job["url"]})
    context = SerializationContext(job["topic"], MessageField.VALUE)
    try:
        if "value" in job:
            return {"record": read(job, client, context)}
        return {"value": base64.b64encode(write(job, client, context)).decode()}
    except Exception as error:
        return {"error": f"{type(error).__name__}: {error}"}


json.dump([perform(job) for job in json.load(sys.stdin)], sys.stdout)
