"""A pytest plugin: confluent-kafka-python's fixture for an existing cluster ignores the configs of a registry client."""

from confluent_kafka.schema_registry import AsyncSchemaRegistryClient, SchemaRegistryClient
from tests.integration.cluster_fixture import ByoFixture

ByoFixture.schema_registry = lambda self, conf=None: SchemaRegistryClient({"url": self._sr_url, **(conf or {})})
ByoFixture.async_schema_registry = lambda self, conf=None: AsyncSchemaRegistryClient({"url": self._sr_url, **(conf or {})})
