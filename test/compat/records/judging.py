"""What the judges share: random values, the alteration of bytes, and the lines that python-verdicts.ts reads."""
import json
import random
import sys

TEXTS = ["", "a", "Zoë", "__proto__", "valueOf", "日本語", "😀 ok", "\ufeffx", "\0", "line\r\u2028", "x" * 130]
FLOATS = [0.0, -0.0, 1.5, 0.1, -1e-30, 3.4028234663852886e38, float("inf"), float("-inf"), float("nan")]


def integer(bits, signed=True):
    low, high = (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1) if signed else (0, 2**bits - 1)
    return random.choice([0, 1, low, high, random.randint(low, high), random.randint(max(low, -200), 200)])


def altered(payload):
    data = bytearray(payload)
    for _ in range(random.choice([1, 1, 1, 2, 3])):
        at, way = random.randrange(len(data) + 1), random.random()
        if way < 0.15 or at == len(data):
            data.insert(at, random.randrange(256))
        elif way < 0.3:
            del data[at]
        elif way < 0.35:
            del data[at:]
        elif way < 0.7:
            data[at] ^= 1 << random.randrange(8)
        else:
            data[at] = random.randrange(256)
    return bytes(data)


def print_schema(kind, text):
    print(json.dumps({"type": kind, "text": text}))


def print_record(payload, is_valid=True, is_irregular=False, is_altered=False):
    print(json.dumps({"payload": payload.hex(), "isValid": is_valid, "isIrregular": is_irregular, "isAltered": is_altered}))


def share_of(schemas):
    """Seeds the generator, and returns the number of altered records for each schema."""
    random.seed(int(sys.argv[1]))
    return -(-int(sys.argv[2]) // len(schemas))


def print_records(count, write, judge, alter=altered, prefix=b""):
    """`judge` returns (is valid, is irregular), or None if it has no reliable verdict."""
    while count > 0:
        payload = write()
        assert judge(payload)[0], payload
        print_record(prefix + payload)
        for _ in range(min(count, 10)):
            changed = alter(payload)
            verdict = judge(changed)
            if verdict is not None:
                print_record(prefix + changed, *verdict, is_altered=True)
                count -= 1
