// The definition of a metadata record type: its id and fields, how it is applied, how it appears in snapshots, and what
// listeners are notified of. `metadata-records.ts` lists the types. An incomplete definition does not compile.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import {
  decodeVersioned,
  encodeVersioned,
  type MessageFormat,
  defineVersionedRecord,
} from '#foundation/protocol/message.ts'
import type { Field, DecodedValue, struct, WireType } from '#foundation/protocol/schema.ts'
import type { MetadataChange, MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataState } from '../metadata/metadata-state.ts'

export interface RecordDefinition<Fields> {
  /** Identifies the record type in the log. Never changed and never reused. */
  readonly id: number
  readonly form: RecordFormat<Fields>
  /** The record's content is hidden from users, but its existence is not. */
  readonly isSecret?: true
  /** Returns why this build cannot replay past this record and what to do, or undefined if it can. */
  readonly problem?: (fields: Fields, known: FeatureLevelRange) => string | undefined
  /** Returns the new state, asserting the preconditions that the record's command checked. */
  readonly apply: (state: MetadataState, fields: Fields) => MetadataState
  /** The records of this type that rebuild the state in a snapshot, when applied after the types listed before it. */
  readonly snapshot:
    | { readonly ofCluster: (image: MetadataImage) => readonly Fields[] }
    | { readonly ofTopic: (topic: TopicImage, image: MetadataImage) => readonly Fields[] }
    | 'nothing'
  /** What listeners are notified of: the id of the topic that the record changes, or the MetadataChange flag to set. */
  readonly changes: ((fields: Fields) => string) | ChangedPart | 'nothing'
}

type ChangedPart = keyof { [K in keyof MetadataChange as MetadataChange[K] extends boolean ? K : never]: true }

export interface RecordFormat<Fields> {
  encode(fields: Fields): Uint8Array
  decode(bytes: Uint8Array): Fields
}

/** An identity function that infers the definition's field types. */
export function defineRecord<Fields>(definition: RecordDefinition<Fields>): RecordDefinition<Fields> {
  return definition
}

type FieldsOf<F extends readonly Field[]> = DecodedValue<ReturnType<typeof struct<F>>>

/**
 * Builds a record codec. `name` appears in errors, and `read` is the range of versions that can be decoded. `written`
 * is the version to encode; it must be one that every node at the active feature level can read.
 */
export function recordFormat<const F extends readonly Field[]>(
  name: string,
  fields: F,
  {
    read = [0, 0],
    written = 0,
  }: { readonly read?: readonly [min: number, max: number]; readonly written?: number } = {},
): RecordFormat<FieldsOf<F>> {
  // Writers must supply every field, including those that the codec treats as optional.
  const message = defineVersionedRecord({ name, versions: read, flexibleSince: 0, fields }) as unknown as MessageFormat<
    FieldsOf<F>,
    FieldsOf<F>
  >
  return {
    encode: (values) => encodeVersioned(message, written, values),
    decode: (bytes) => decodeVersioned(message, bytes).value,
  }
}

export const nodeIdType: WireType<NodeId> = { kind: 'int32' }
