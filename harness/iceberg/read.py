"""Reads Iceberg tables through a REST catalog with PyIceberg, DuckDB, Spark, Polars, Daft or ClickHouse. One line of JSON in, one out. See engine.ts."""

import importlib.resources
import json
import sys
import traceback
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import reduce
from operator import eq, ge, lt

import pyarrow as pa
from pyarrow import parquet

from cells import EPOCH, Cell, Map, cell

POSITION = ("_kafka_partition", "_kafka_offset")
REGION = "us-east-1"


def value_of(scalar):
    """Like as_py(), but it tells maps from lists, and keeps times beyond Python's range."""
    kind = scalar.type
    if not scalar.is_valid:
        return None
    if pa.types.is_struct(kind):
        return {field.name: value_of(scalar[i]) for i, field in enumerate(kind)}
    if pa.types.is_map(kind):
        return Map((entry[0].as_py(), value_of(entry[1])) for entry in scalar.values)
    if pa.types.is_list(kind) or pa.types.is_large_list(kind):
        return [value_of(item) for item in scalar.values]
    if pa.types.is_timestamp(kind):
        assert kind.unit == "us", kind
        return Cell(f"{'instant' if kind.tz else 'local'}:{scalar.value}")
    if pa.types.is_date32(kind):
        return Cell(f"date:{scalar.value}")
    if pa.types.is_time64(kind):
        return Cell(f"time:{scalar.value}")
    return scalar.as_py()


def literal_of(spelled):
    """Returns a filter's value as a kind and a Python value. Times are ISO 8601 text."""
    if isinstance(spelled, bool):
        return "boolean", spelled
    kind, text = spelled.split(":", 1)
    if kind == "date":
        return kind, (EPOCH + timedelta(days=int(text))).date().isoformat()
    if kind in ("instant", "local"):
        moment = EPOCH + timedelta(microseconds=int(text))
        return kind, (moment if kind == "instant" else moment.replace(tzinfo=None)).isoformat()
    return kind, {"int": int, "float": float, "decimal": Decimal, "text": str, "bytes": bytes.fromhex}[kind](text)


def file_properties(catalog):
    """The endpoint must come from the job, and PyIceberg needs a region: otherwise an engine would turn to Amazon."""
    s3 = catalog.get("s3")
    if s3 is None:
        return {}
    keys = {"s3.access-key-id": s3["accessKey"], "s3.secret-access-key": s3["secretKey"]}
    return {"s3.endpoint": s3["endpoint"], "s3.region": REGION, "client.region": REGION, **keys}


class PyIceberg:
    def attach(self, catalog):
        from pyiceberg.catalog import load_catalog

        properties = {"type": "rest", "uri": catalog["url"], **file_properties(catalog)}
        login = catalog.get("login")
        if login and login["way"] == "basic":
            properties["auth"] = {"type": "basic", "basic": {"username": login["user"], "password": login["password"]}}
        elif login:
            properties["credential"] = f"{login['user']}:{login['password']}"
        self.catalog = load_catalog("lake", **properties)

    def tables(self):
        return [name for _, name in self.catalog.list_tables("chronik")]

    def rows(self, table):
        return self.catalog.load_table(("chronik", table)).scan().to_arrow()

    def matches(self, table, filters):
        loaded = self.catalog.load_table(("chronik", table))
        scans = [loaded.scan(self.expression(loaded, **one), POSITION).to_arrow() for one in filters]
        return [list(zip(*(scan[name].to_pylist() for name in POSITION))) for scan in scans]

    def expression(self, table, column, operator, value=None):
        from pyiceberg import expressions as e

        name = ".".join(column)
        if value is None:
            return e.IsNull(name)
        _, literal = self.literal(table, column, value)
        return {"=": e.EqualTo, "<": e.LessThan, ">=": e.GreaterThanOrEqual}[operator](name, literal)

    def literal(self, table, column, value):
        """A decimal gets its column's scale."""
        kind, literal = literal_of(value)
        return kind, Decimal(f"{literal:.{table.schema().find_type('.'.join(column)).scale}f}") if kind == "decimal" else literal

    def describe(self, table):
        loaded = self.catalog.load_table(("chronik", table))
        return {
            "columns": {field.name: str(field.field_type) for field in loaded.schema().fields},
            "operations": [one.summary.operation.value for one in sorted(loaded.snapshots(), key=lambda one: one.sequence_number)],
            "files": [task.file.file_path for task in loaded.scan().plan_files()],
        }

    def delete(self, table, selection):
        loaded = self.catalog.load_table(("chronik", table))
        loaded.delete(self.expression(loaded, **selection))

    def roll_back(self, table):
        loaded = self.catalog.load_table(("chronik", table))
        loaded.manage_snapshots().rollback_to_snapshot(loaded.current_snapshot().parent_snapshot_id).commit()


class SqlEngine:
    attached = 0

    def rows(self, table):
        return self.query(f"SELECT * FROM {self.name_of(table)}")

    def matches(self, table, filters):
        select = f"{', '.join(POSITION)} FROM {self.name_of(table)}"
        queries = [f"SELECT {i} AS i, {select} WHERE {self.condition(**one)}" for i, one in enumerate(filters)]
        found = self.query(" UNION ALL ".join(queries)).to_pylist()
        return [[[row[name] for name in POSITION] for row in found if row["i"] == i] for i in range(len(filters))]

    def name_of(self, table):
        return f"lake{self.attached}.chronik.{self.quoted(table)}"

    def quoted(self, name):
        return self.QUOTE + name.replace(self.QUOTE, self.QUOTE * 2) + self.QUOTE

    def path_of(self, column):
        return ".".join(map(self.quoted, column))

    def condition(self, column, operator, value=None):
        left = f"{self.path_of(column)} {operator}"
        if value is None:
            return left
        kind, literal = literal_of(value)
        if kind in ("boolean", "int"):
            return f"{left} {literal}"
        if kind == "decimal":
            return f"{left} {literal:f}"
        if kind in ("text", "bytes"):
            literal = (literal.encode() if kind == "text" else literal).hex()
        return f"{left} {({'float': 'CAST({} AS DOUBLE)', 'date': 'DATE {}'} | self.LITERALS)[kind].format(repr(str(literal)))}"


class DuckDb(SqlEngine):
    QUOTE = '"'
    LITERALS = {"instant": "TIMESTAMPTZ {}", "local": "TIMESTAMP {}", "text": "decode(unhex({}))", "bytes": "unhex({})"}

    def __init__(self):
        import duckdb

        self.database = duckdb.default_connection()
        self.database.execute("SET autoinstall_known_extensions = false; SET autoload_known_extensions = false; SET threads = 1")
        for name in ("httpfs", "avro", "iceberg"):
            folder = importlib.resources.files(f"duckdb_extension_{name}") / "extensions" / f"v{duckdb.__version__}"
            self.database.load_extension(str(folder / f"{name}.duckdb_extension"))

    def attach(self, catalog):
        self.query(f"DETACH DATABASE IF EXISTS lake{self.attached}")
        self.attached += 1
        s3, login, url = catalog.get("s3"), catalog.get("login"), catalog["url"]
        if s3:
            place = f"ENDPOINT '{s3['endpoint'].removeprefix('http://')}', REGION '{REGION}', URL_STYLE 'path', USE_SSL false"
            self.query(f"CREATE OR REPLACE SECRET files (TYPE s3, KEY_ID '{s3['accessKey']}', SECRET '{s3['secretKey']}', {place})")
        if not login:
            access = "AUTHORIZATION_TYPE 'none'"
        else:
            assert login["way"] == "oauth", "DuckDB has no Basic authentication"
            access = f"CLIENT_ID '{login['user']}', CLIENT_SECRET '{login['password']}', OAUTH2_SERVER_URI '{url}/v1/oauth/tokens'"
        self.query(f"ATTACH '' AS lake{self.attached} (TYPE iceberg, ENDPOINT '{url}', ACCESS_DELEGATION_MODE 'none', {access})")

    def tables(self):
        return self.query(f"SHOW TABLES FROM lake{self.attached}.chronik")["name"].to_pylist()

    def query(self, sql):
        return self.database.execute(sql).to_arrow_table()


class Spark(SqlEngine):
    QUOTE = "`"
    LITERALS = {"instant": "TIMESTAMP {}", "local": "TIMESTAMP_NTZ {}", "text": "CAST(X{} AS STRING)", "bytes": "X{}"}

    def __init__(self):
        from pyspark.sql import SparkSession

        self.session = SparkSession.builder.getOrCreate()  # engine.ts configures it

    def attach(self, catalog):
        self.attached += 1
        properties = {"type": "rest", "uri": catalog["url"], "cache-enabled": "false", **file_properties(catalog)}
        login = catalog.get("login")
        if login and login["way"] == "basic":
            properties |= {"rest.auth.type": "basic", "rest.auth.basic.username": login["user"], "rest.auth.basic.password": login["password"]}
        elif login:
            properties["credential"] = f"{login['user']}:{login['password']}"
        prefix = f"spark.sql.catalog.lake{self.attached}"
        self.session.conf.set(prefix, "org.apache.iceberg.spark.SparkCatalog")
        for name, value in properties.items():
            self.session.conf.set(f"{prefix}.{name}", value)

    def tables(self):
        return self.query(f"SHOW TABLES IN lake{self.attached}.chronik")["tableName"].to_pylist()

    def query(self, sql):
        return self.session.sql(sql).toArrow()


class DataFrames(PyIceberg):
    """PyIceberg finds the table, and the library reads its files."""

    def rows(self, table):
        return self.collect(self.scan(self.catalog.load_table(("chronik", table))))

    def matches(self, table, filters):
        loaded = self.catalog.load_table(("chronik", table))
        frame = self.scan(loaded)
        found = [self.collect(frame.filter(self.expression(loaded, **one)).select(*POSITION)) for one in filters]
        return [list(zip(*(rows[name].to_pylist() for name in POSITION))) for rows in found]

    def expression(self, table, column, operator, value=None):
        field = self.field(column)
        if value is None:
            return field.is_null()
        kind, literal = self.literal(table, column, value)
        parse = {"date": date.fromisoformat, "instant": datetime.fromisoformat, "local": datetime.fromisoformat}.get(kind)
        return {"=": eq, "<": lt, ">=": ge}[operator](field, self.library.lit(parse(literal) if parse else literal))


class Polars(DataFrames):
    def __init__(self):
        self.library = importlib.import_module("polars")

    def scan(self, table):
        return self.library.scan_iceberg(table, reader_override="native")

    def collect(self, frame):
        return frame.collect().to_arrow()

    def field(self, column):
        return reduce(lambda parent, name: parent.struct.field(name), column[1:], self.library.col(column[0]))


class Daft(DataFrames):
    def __init__(self):
        self.library = importlib.import_module("daft")

    def scan(self, table):
        return self.library.read_iceberg(table)

    def collect(self, frame):
        return frame.to_arrow()

    def field(self, column):
        return reduce(lambda parent, name: parent.get(name), column[1:], self.library.col(column[0]))


class ClickHouse(SqlEngine):
    QUOTE = "`"
    MOMENT = "toDateTime64(replace({}, '+00:00', ''), 6, 'UTC')"
    LITERALS = {"instant": MOMENT, "local": MOMENT, "date": "toDate32({})", "text": "unhex({})", "bytes": "unhex({})"}

    def __init__(self):
        from chdb.session import Session

        self.session = Session()
        # Its shortcut to a struct's field fails on a table whose schema has changed.
        self.session.query("SET output_format_parquet_string_as_string = 0, optimize_functions_to_subcolumns = 0, max_threads = 1")
        self.finder = PyIceberg()

    def attach(self, catalog):
        self.finder.attach(catalog)

    def tables(self):
        return self.finder.tables()

    def rows(self, table):
        """ClickHouse has one type for text and bytes, so the table's schema tells them apart."""
        from pyiceberg.io.pyarrow import schema_to_pyarrow

        return super().rows(table).cast(schema_to_pyarrow(self.finder.catalog.load_table(("chronik", table)).schema()))

    def path_of(self, column):
        return reduce(lambda parent, name: f"tupleElement({parent}, '{name}')", column[1:], self.quoted(column[0]))

    def name_of(self, table):
        loaded = self.finder.catalog.load_table(("chronik", table))
        current = loaded.metadata_location.removeprefix(loaded.location() + "/")
        return f"icebergLocal('{loaded.location().removeprefix('file://')}', SETTINGS iceberg_metadata_file_path = '{current}')"

    def query(self, sql):
        return parquet.ParquetFile(pa.BufferReader(self.session.query(sql, "Parquet").bytes())).read()


def answer(engine, method, arguments):
    result = getattr(engine, method)(*arguments)
    if not isinstance(result, pa.Table):
        return result
    return [cell(dict(zip(result.column_names, map(value_of, row)))) for row in zip(*result.columns)]


def main():
    engine = {"PyIceberg": PyIceberg, "DuckDB": DuckDb, "Spark": Spark, "Polars": Polars, "Daft": Daft, "ClickHouse": ClickHouse}[sys.argv[1]]()
    for line in sys.stdin:
        try:
            response = {"result": answer(engine, **json.loads(line))}
        except Exception:
            response = {"error": traceback.format_exc(limit=-3, chain=False)[:6000]}
        print("response", json.dumps(response), flush=True)


if __name__ == "__main__":
    main()
