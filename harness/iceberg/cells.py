"""Spells values as JSON without loss, so that what a producer sent and what an engine returned can be compared. See rows.ts."""

from datetime import date, datetime, timedelta, timezone
from decimal import Context, Decimal

EPOCH = datetime(1970, 1, 1, tzinfo=timezone.utc)


class Map(dict):
    """A map, whereas a plain dict is a struct."""


class Cell(str):
    """A value that is already spelled."""


def cell(value):
    if value is None or isinstance(value, (bool, Cell)):
        return value
    if isinstance(value, Map):
        return {f"key:{key}": cell(item) for key, item in value.items()}
    if isinstance(value, dict):
        # A column that was added later is null in older rows, so a null field equals a missing one.
        return {name: cell(item) for name, item in value.items() if item is not None}
    if isinstance(value, list):
        return [cell(item) for item in value]
    if isinstance(value, datetime):
        micros = (value.replace(tzinfo=value.tzinfo or timezone.utc) - EPOCH) // timedelta(microseconds=1)
        return f"{'instant' if value.tzinfo else 'local'}:{micros}"
    if isinstance(value, date):
        return f"date:{(value - EPOCH.date()).days}"
    if isinstance(value, Decimal):
        return f"decimal:{value.normalize(Context(prec=100)):f}"
    if isinstance(value, bytes):
        return f"bytes:{value.hex()}"
    return f"{ {int: 'int', float: 'float', str: 'text'}[type(value)]}:{value}"


def kafka_columns(message, headers):
    """The columns of a delivered message, apart from those of its value."""
    timestamp_ms = message.timestamp()[1]
    return {
        "_kafka_partition": message.partition(),
        "_kafka_offset": message.offset(),
        "_kafka_timestamp": None if timestamp_ms == -1 else Cell(f"instant:{timestamp_ms * 1000}"),
        "_kafka_key": message.key(),
        "_kafka_headers": [{"key": key, "value": value} for key, value in headers],
    }
