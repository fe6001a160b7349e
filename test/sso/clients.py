"""Confluent's registry client and PyIceberg, with no credential but a token. The client `vendor` is in a denied group."""

import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient, SchemaRegistryError
from pyiceberg.catalog import load_catalog
from pyiceberg.exceptions import ForbiddenError, NoSuchTableError

url, token_url, authority, secret, app_token = sys.argv[1:]


def registry(settings):
    bearer = {"logical.cluster": "any", "identity.pool.id": "any", **settings}
    return SchemaRegistryClient({
        "url": f"{url}/schema-registry",
        "ssl.ca.location": authority,
        **{f"bearer.auth.{name}": value for name, value in bearer.items()},
    })


def registry_as(client):
    return registry({
        "credentials.source": "OAUTHBEARER",
        "issuer.endpoint.url": token_url,
        "client.id": client,
        "client.secret": secret,
        "scope": "profile",
    })


def values_of(table, **login):
    catalog = load_catalog("lake", type="rest", uri=f"{url}/iceberg", **{"oauth2-server-uri": token_url}, **login)
    return catalog.load_table(f"chronik.{table}").scan().to_arrow()["_kafka_value"].to_pylist()


def error_of(action):
    try:
        action()
    except (SchemaRegistryError, ForbiddenError, NoSuchTableError) as error:
        return error
    raise AssertionError("a denied request succeeded")


schema = Schema('"string"', "AVRO")
schema_id = registry_as("app").register_schema("payroll-value", schema)
static = registry({"credentials.source": "STATIC_TOKEN", "token": app_token})
assert static.get_latest_version("payroll-value").schema_id == schema_id
vendor = registry_as("vendor")
for _node in range(3):
    assert error_of(lambda: vendor.get_versions("payroll-value")).http_status_code == 403
    assert error_of(lambda: vendor.get_schema(schema_id)).http_status_code in (403, 404)
vendor.register_schema("orders-value", schema)

assert values_of("payroll", token=app_token) == [b"payroll"]
as_vendor = {"credential": f"vendor:{secret}", "scope": "profile"}
assert values_of("orders", **as_vendor) == [b"orders"]
error_of(lambda: values_of("payroll", **as_vendor))
