"""Prints valid and altered JSON records with the verdicts of Python's jsonschema, which gets exact fractions for floats."""
import json
import random
import re
from fractions import Fraction

from jsonschema import validators
from judging import TEXTS, altered, print_records, print_schema, share_of

LINE = {
    "type": "object",
    "properties": {
        "sku": {"type": "string", "pattern": r"^[A-Z]{2}\-[0-9]{3}$"},
        "price": {"type": "number", "multipleOf": 0.01, "minimum": 0, "maximum": 1000},
        "count": {"type": "integer", "minimum": 1},
    },
    "required": ["sku", "price"],
    "additionalProperties": False,
}
COMMON = {
    "id": {"type": "integer", "maximum": 2**63 - 1},
    "name": {"type": "string", "minLength": 1, "maxLength": 4},
    "lines": {"type": "array", "items": {"$ref": "#/definitions/line"}, "minItems": 1},
    "refs": {"type": "array", "uniqueItems": True, "maxItems": 3},
    "state": {"enum": ["new", 1.5, None, {"valueOf": 1}]},
    "note": {"oneOf": [{"type": "null"}, {"type": "string", "pattern": "^(?!x)"}, {"type": "number", "not": {"multipleOf": 2}}]},
    "labels": {"patternProperties": {"^a": {"type": "string"}}, "additionalProperties": {"type": "boolean"}, "maxProperties": 2},
    "next": {"anyOf": [{"type": "null"}, {"$ref": "#"}]},
}
TUPLE = [{"type": "string"}, {"type": "number"}]
OLD = {"dependencies": {"note": ["name"], "refs": {"minProperties": 3}}}
SINCE_7 = {"if": {"properties": {"state": {"const": "new"}}, "required": ["state"]}, "then": {"required": ["note"]}, "propertyNames": {"maxLength": 6}}
NEW = {"dependentRequired": {"note": ["name"]}, "allOf": [{"properties": {"extra": True}}], "unevaluatedProperties": False}
DRAFTS = {
    "http://json-schema.org/draft-04/schema#": (OLD, {"items": TUPLE, "additionalItems": False}),
    "http://json-schema.org/draft-06/schema#": (OLD, {"items": TUPLE, "contains": {"type": "number", "exclusiveMinimum": 0}}),
    "http://json-schema.org/draft-07/schema#": (OLD | SINCE_7, {"items": TUPLE, "additionalItems": {"type": "null"}}),
    "https://json-schema.org/draft/2019-09/schema": (NEW | SINCE_7, {"items": TUPLE, "unevaluatedItems": False}),
    "https://json-schema.org/draft/2020-12/schema": (NEW | SINCE_7, {"prefixItems": TUPLE, "contains": {"type": "number"}, "maxContains": 1}),
}
VALUES = [*TEXTS, None, True, False, 0, 1, 1.0, -1, 2, 1.5, 19.99, 0.001, 1e21, 2**63 - 1, 2**63, 2**53 + 1, "new", "AB-123", [], {}, [1, 1.0], [0, False]]


def order(depth=0):
    line = lambda: {"sku": f"AB-{random.randrange(1000):03}", "price": random.randrange(100_000) / 100, "count": random.randint(1, 9)}
    return {
        "id": random.choice([7, 2**63 - 1]),
        "name": random.choice(["Zoë", "😀😀😀😀"]),
        "lines": [line() for _ in range(random.randint(1, 2))],
        "refs": random.choice([[2**53, 2**53 + 1], [1, True, "1"], [{"a": 1}, {"a": 2}]]),
        "state": random.choice(COMMON["state"]["enum"]),
        "note": random.choice([None, "fine", 3]),
        "labels": {"a1": "x", "__proto__": True},
        "pair": ["a", 0.5],
        "next": order(depth + 1) if depth < 2 and random.random() < 0.3 else None,
    }


def alter(payload):
    if random.random() < 0.4:
        return altered(payload)
    root = json.loads(payload)
    places = [root]
    for place in places:
        places += [each for each in (place.values() if isinstance(place, dict) else place) if isinstance(each, (dict, list))]
    place = random.choice([root, random.choice(places)])
    key = random.choice(list(place) if isinstance(place, dict) else range(len(place)))
    way = random.random()
    if way < 0.2:
        del place[key]
    elif way < 0.8:
        place[key] = random.choice(VALUES)
    elif isinstance(place, dict):
        place[random.choice([*TEXTS, "extra"])] = random.choice(VALUES)
    else:
        place.append(random.choice([*VALUES, place[key]]))
    return json.dumps(root, ensure_ascii=random.random() < 0.5).encode()


def exactly(text):
    def number(literal):
        value = Fraction(literal)
        return int(value) if value.denominator == 1 else value

    def refuse(word):
        raise ValueError(word)

    return json.loads(text, parse_float=number, parse_constant=refuse)


def judge(validator, payload):
    # Python's `$` also matches before a final newline, and a huge exponent would take all memory.
    if re.search(rb'\\n"|[0-9][eE][-+]?[0-9]{4}', re.sub(rb"\\u....", b"", payload)):
        return None
    try:
        value = exactly(payload.decode())
    except ValueError:
        return False, False
    return validator.is_valid(value), False


count = share_of(DRAFTS)
for uri, (keywords, pair) in DRAFTS.items():
    schema = {"$schema": uri, "type": "object", "properties": COMMON | {"pair": pair}, "required": ["id", "lines"], "definitions": {"line": LINE}}
    text = json.dumps(schema | keywords)
    validator = validators.validator_for(schema)(exactly(text))
    print_schema("JSON", text)
    print_records(count, lambda: json.dumps(order(), ensure_ascii=False).encode(), lambda payload: judge(validator, payload), alter)
