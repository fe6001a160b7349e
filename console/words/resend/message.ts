// A stored message while it is being edited, and the produce request that sends it again.

import type { BodyOf } from '#node/admin/api/operation.ts'
import type { Operations } from '#node/admin/api/operations.ts'
import type { KeyOrValueData, RecordRow } from '../../api/types.ts'
import { dataOf, type Draft, draftOf, isEdited, ownSchemaOf, type SchemaChoice } from './draft.ts'

export type Part = 'key' | 'value'
export const PARTS: readonly Part[] = ['key', 'value']

type StoredHeader = RecordRow['headers'][number]

export interface HeaderDraft {
  /** Identifies the row while others are added and removed. */
  readonly id: number
  readonly name: string
  /** Undefined for a header that the user has added. */
  readonly storedName?: string
  /** The exact bytes of a stored name that is not UTF-8. */
  readonly nameBase64?: string | undefined
  readonly value: Draft
}

export interface MessageDraft {
  readonly key: Draft
  readonly value: Draft
  readonly headers: readonly HeaderDraft[]
}

/** The schemas of the target topic's keys and values. */
export type TopicSchemas = Readonly<Partial<Record<Part, SchemaChoice | undefined>>>

export function messageDraftOf(record: RecordRow): MessageDraft {
  return {
    key: draftOf(record.key, record.keyDecoded),
    value: draftOf(record.value, record.valueDecoded),
    headers: record.headers.map(({ key, keyBase64, value }, id) => ({
      id,
      name: key,
      storedName: key,
      nameBase64: keyBase64,
      value: draftOf(value),
    })),
  }
}

export function editedParts(draft: MessageDraft, stored: readonly StoredHeader[]): (Part | 'headers')[] {
  const isSame = ({ name, storedName, value }: HeaderDraft): boolean => name === storedName && !isEdited(value)
  const hasSameHeaders = draft.headers.length === stored.length && draft.headers.every(isSame)
  return [...PARTS.filter((part) => isEdited(draft[part])), ...(hasSameHeaders ? [] : ['headers' as const])]
}

/** The schema that will encode the part. Undefined if its bytes are sent as they are. */
export function encodingSchemaOf(draft: MessageDraft, part: Part, schemas: TopicSchemas): SchemaChoice | undefined {
  const encoding = isEdited(draft[part]) ? draft[part].edit?.encoding : undefined
  if (encoding === 'own-schema') return ownSchemaOf(draft[part])
  return encoding === 'topic-schema' ? schemas[part] : undefined
}

/** Returns the body of the request, or a sentence that says what to correct. */
export function produceBodyOf(
  draft: MessageDraft,
  target: { readonly partition: number | undefined; readonly schemas: TopicSchemas },
): BodyOf<Operations['produceBatch']> | string {
  const { partition, schemas } = target
  const problems: string[] = []
  const encode = (draft: Draft, what: string): KeyOrValueData => {
    const result = dataOf(draft)
    if ('data' in result) return result.data
    problems.push(`The ${what} ${result.problem}.`)
    return null
  }
  const encodingFields = (part: Part): object => {
    const schema = encodingSchemaOf(draft, part, schemas)
    if (schema !== undefined) {
      const { subject, version, message } = schema
      return { [`${part}Schema`]: subject, [`${part}Version`]: version, [`${part}Message`]: message }
    }
    if (draft[part].edit?.encoding === 'topic-schema') {
      problems.push(`This topic has no schema for ${part}s. Select another encoding.`)
    }
    // If the dialog knows the topic's schema, it has already warned. Otherwise the node may refuse the text.
    return schemas[part] === undefined ? {} : { [`${part}Format`]: 'string' }
  }
  const record = {
    ...(partition !== undefined && { partition }),
    key: encode(draft.key, 'key'),
    value: encode(draft.value, 'value'),
    headers: draft.headers.map(({ name, nameBase64, value }, i) => ({
      key: name,
      ...(nameBase64 !== undefined && { keyBase64: nameBase64 }),
      value: encode(value, `value of header ${i + 1}`),
    })),
  }
  const body = { records: [record], ...encodingFields('key'), ...encodingFields('value') }
  return problems[0] ?? body
}
