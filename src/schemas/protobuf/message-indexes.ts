// A record identifies its message by its index among its siblings. As in Confluent's registry, only messages declared with `message`
// in the stored text are counted; the implicit message of a map or group comes after them. Generated code instead counts implicit
// messages where protoc put them, and registers a descriptor or text that declares them explicitly. Such a schema is stored with an
// empty placeholder message at that index, because protoc and Go's parsers reject an explicit map entry (decision 0059).

import { create } from '@bufbuild/protobuf'
import { type DescriptorProto, DescriptorProtoSchema, type FileDescriptorProto } from '@bufbuild/protobuf/wkt'
import type { ProtoFile } from './file.ts'

type Messages = readonly DescriptorProto[]

const PLACEHOLDER_SUFFIX = /_Placeholder_*$/

export function placeholderMessageFor(message: DescriptorProto, siblings: Messages): DescriptorProto {
  let name = `${message.name}_Placeholder`
  while (siblings.some((sibling) => sibling.name === name)) name += '_'
  return create(DescriptorProtoSchema, { name })
}

/** Maps each placeholder among the siblings to the implicit message whose index it reserves. */
export function placeholderMessagesOf(file: ProtoFile, siblings: Messages): Map<DescriptorProto, DescriptorProto> {
  const implicit = new Map(siblings.filter((one) => file.implicitMessages.has(one)).map((one) => [one.name, one]))
  const placeholders = new Map<DescriptorProto, DescriptorProto>()
  for (const one of siblings) {
    const members = one.field.length + one.nestedType.length + one.enumType.length
    if (members > 0 || !PLACEHOLDER_SUFFIX.test(one.name)) continue
    const held = implicit.get(one.name.replace(PLACEHOLDER_SUFFIX, ''))
    if (held === undefined || file.usedMessages.has(one)) continue
    placeholders.set(one, held)
    implicit.delete(held.name)
  }
  return placeholders
}

/** Returns the sibling messages in message-index order, with placeholders resolved. */
export function indexedMessages(file: ProtoFile, siblings: Messages): DescriptorProto[] {
  const placeholders = placeholderMessagesOf(file, siblings)
  return siblings.filter((one) => !file.implicitMessages.has(one)).map((one) => placeholders.get(one) ?? one)
}

/** The file's descriptor without placeholders, and with every message at its index. */
export function descriptorInIndexOrder(file: ProtoFile): FileDescriptorProto {
  const ordered = (siblings: Messages): DescriptorProto[] => {
    const implicit = siblings.filter((one) => file.implicitMessages.has(one))
    return [...new Set([...indexedMessages(file, siblings), ...implicit])].map((one) => ({
      ...one,
      nestedType: ordered(one.nestedType),
    }))
  }
  return { ...file.proto, messageType: ordered(file.proto.messageType) }
}
