"""Prints the examples of Apache Avro's own tests as its library writes them, and random records of their valid schemas."""
import contextlib
import io
import json
import random
import warnings

import avro.io
import avro.schema
from avro.test import gen_interop_data, test_io, test_schema
from altered_avro import random_record, without_logical_types
from judging import print_record, print_schema

warnings.simplefilter("ignore")
random.seed(1)
interop = open(avro.__path__[0] + "/interop.avsc").read()
examples = [*test_io.SCHEMAS_TO_VALIDATE, (interop, gen_interop_data.DATUM)]
examples += [('"long"', number) for number, _ in test_io.BINARY_ENCODINGS]
for text, datum in examples:
    schema, output = avro.schema.parse(text), io.BytesIO()
    avro.io.DatumWriter(schema).write(datum, avro.io.BinaryEncoder(output))
    # Confluent's serializers write a value of the schema "bytes" without its length.
    payload = avro.io.BinaryDecoder(io.BytesIO(output.getvalue())).read_bytes() if schema.type == "bytes" else output.getvalue()
    print_schema("AVRO", text)
    print_record(payload)

for example in test_schema.VALID_EXAMPLES:
    schema = avro.schema.parse(json.dumps(without_logical_types(json.loads(str(example)))))
    print_schema("AVRO", str(example))
    # A record that contains itself without a union has no value.
    with contextlib.suppress(RecursionError):
        for _ in range(5):
            # Random bytes may exceed a decimal's precision, so they need only decode.
            print_record(random_record(schema), is_altered="decimal" in str(example))
