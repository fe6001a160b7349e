// A Protobuf record identifies its message type by the type's index among its siblings. As in Confluent's registry,
// explicitly declared messages are counted first, and the implicit messages of maps and groups after them. Generated
// code instead counts implicit messages at their protoc positions, and may register a schema that declares them
// explicitly. protoc and Go's parsers reject explicit map entries, so such a schema is stored with an empty placeholder
// message at each of those indexes (decision 0059).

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
  const implicit = new Map(
    siblings.filter((sibling) => file.implicitMessages.has(sibling)).map((message) => [message.name, message]),
  )
  const placeholders = new Map<DescriptorProto, DescriptorProto>()
  for (const message of siblings) {
    const members = message.field.length + message.nestedType.length + message.enumType.length
    if (members > 0 || !PLACEHOLDER_SUFFIX.test(message.name)) continue
    const held = implicit.get(message.name.replace(PLACEHOLDER_SUFFIX, ''))
    if (held === undefined || file.usedMessages.has(message)) continue
    placeholders.set(message, held)
    implicit.delete(held.name)
  }
  return placeholders
}

export function messagesInIndexOrder(file: ProtoFile, siblings: Messages): DescriptorProto[] {
  const placeholders = placeholderMessagesOf(file, siblings)
  return siblings
    .filter((sibling) => !file.implicitMessages.has(sibling))
    .map((message) => placeholders.get(message) ?? message)
}

export function descriptorInIndexOrder(file: ProtoFile): FileDescriptorProto {
  const ordered = (siblings: Messages): DescriptorProto[] => {
    const implicit = siblings.filter((sibling) => file.implicitMessages.has(sibling))
    return [...new Set([...messagesInIndexOrder(file, siblings), ...implicit])].map((message) => ({
      ...message,
      nestedType: ordered(message.nestedType),
    }))
  }
  return { ...file.proto, messageType: ordered(file.proto.messageType) }
}
