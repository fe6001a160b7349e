"""Prints valid and altered records of Google's test messages, with the verdicts of Google's parser."""
import json
import os
import random
import sys
import tempfile

import grpc_tools
from google.protobuf import descriptor_pb2, descriptor_pool, empty_pb2, message, message_factory, unknown_fields
from grpc_tools import protoc
from judging import FLOATS, TEXTS, altered, integer, print_records, print_schema, share_of

INCLUDE, FILES = sys.argv[3], json.loads(sys.argv[4])
FILES["Shipment"] = "required.proto"
HERE = os.path.dirname(__file__)
TYPES = descriptor_pb2.FieldDescriptorProto.Type
pool = descriptor_pool.DescriptorPool()
with tempfile.NamedTemporaryFile() as output:
    paths = [f"-I{HERE}", f"-I{INCLUDE}", f"-I{grpc_tools.__path__[0]}/_proto"]
    assert protoc.main(["protoc", *paths, "--include_imports", f"-o{output.name}", *sorted(set(FILES.values()))]) == 0
    for file in descriptor_pb2.FileDescriptorSet.FromString(output.read()).file:
        pool.Add(file)


def scalar(field):
    kind = TYPES.Name(field.type)
    if field.enum_type:
        return random.choice(field.enum_type.values).number
    if kind[-2:] in ("32", "64"):
        return integer(int(kind[-2:]), signed=not kind.startswith(("TYPE_U", "TYPE_FIXED")))
    choices = {"TYPE_BOOL": [False, True], "TYPE_STRING": TEXTS, "TYPE_BYTES": [b"", random.randbytes(5)]}
    return random.choice(choices.get(kind, FLOATS))


def fill(target, depth):
    """Well-known types get any values too, such as a Timestamp out of range, or an Any of an unknown type."""
    fields = list(target.DESCRIPTOR.fields) + pool.FindAllExtensions(target.DESCRIPTOR)
    chosen = random.sample(fields, min(len(fields), random.randrange(8 if depth == 0 else max(1, 5 - depth))))
    for field in chosen + [field for field in fields if field.is_required]:
        if field.message_type and field.message_type.GetOptions().message_set_wire_format:
            continue
        current = target.Extensions[field] if field.is_extension else getattr(target, field.name)
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            if value.message_type:
                fill(current[scalar(key)], depth + 1)
            else:
                current[scalar(key)] = scalar(value)
        elif field.is_repeated:
            for _ in range(random.randint(1, 3)):
                fill(current.add(), depth + 1) if field.message_type else current.append(scalar(field))
        elif field.message_type:
            current.SetInParent()
            fill(current, depth + 1)
        elif field.is_extension:
            target.Extensions[field] = scalar(field)
        else:
            setattr(target, field.name, scalar(field))
    return target


def is_irregular(descriptor, fields):
    """Finds a wrong wire type, or an unknown field in a map's entry. The parsed message may have dropped either."""
    declared = {field.number: field for field in [*descriptor.fields, *pool.FindAllExtensions(descriptor)]}
    for each in fields:
        field = declared.get(each.field_number)
        if field is None:
            if descriptor.GetOptions().map_entry:
                return True
            continue
        kind = TYPES.Name(field.type)[5:]
        wire_types = {"STRING": 2, "BYTES": 2, "MESSAGE": 2, "GROUP": 3, "FLOAT": 5, "DOUBLE": 1}
        expected = wire_types.get(kind, {"FIXED32": 5, "FIXED64": 1}.get(kind.lstrip("S"), 0))
        if each.wire_type != expected:
            if not (field.is_repeated and each.wire_type == 2 and expected != 3):
                return True
        elif field.message_type and is_irregular(field.message_type, each.data if expected == 3 else raw_fields(each.data)):
            return True
    return False


def raw_fields(payload):
    return unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(payload))


def judge(kind, payload):
    try:
        parsed = kind.FromString(payload)
    except message.DecodeError:
        return False, False
    return parsed.IsInitialized(), is_irregular(kind.DESCRIPTOR, raw_fields(payload))


def write(kind):
    while True:
        filled = fill(kind(), 0)
        if filled.IsInitialized():
            return filled.SerializeToString(deterministic=True)


count = share_of(FILES)
for name, file in FILES.items():
    descriptor = pool.FindMessageTypeByName(name)
    kind = message_factory.GetMessageClass(descriptor)
    index = list(descriptor.file.message_types_by_name).index(descriptor.name)
    print_schema("PROTOBUF", open(os.path.join(HERE if name == "Shipment" else INCLUDE, file)).read())
    # Two messages in a row are one valid message, whose parts are merged.
    alter = lambda payload: altered(payload + write(kind) if random.random() < 0.2 else payload)
    print_records(count, lambda: write(kind), lambda payload: judge(kind, payload), alter, bytes([2, 2 * index]))
