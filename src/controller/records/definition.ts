// What a kind of record of the metadata log is, in one place: its number and fields in the log, what it does to the state, what of the
// state a snapshot says with it, and who is told. `metadata-records.ts` lists the kinds; where one lacks something, it does not compile.

import type { NodeId } from '../../base/brand.ts'
import type { LevelRange } from '../../base/format-level.ts'
import { decodeVersioned, encodeVersioned, type MessageFormat, versioned } from '../../protocol/message.ts'
import type { Field, Out, struct, Type } from '../../protocol/schema.ts'
import type { MetadataChange, MetadataImage, TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataState } from '../metadata/metadata-state.ts'

export interface RecordDefinition<Fields> {
  /** Names the kind in the log: never changed, never used again. */
  readonly id: number
  readonly form: Form<Fields>
  /** People are not shown what is in it, but that it is there. */
  readonly isSecret?: true
  /** Why this build can't go on past such a record, and what to do. */
  readonly problem?: (fields: Fields, known: LevelRange) => string | undefined
  /** Asserts what the commands that wrote the record made sure of. */
  readonly apply: (state: MetadataState, fields: Fields) => MetadataState
  /** The records of this kind from which, after those of the kinds listed before it, the same state is built. */
  readonly snapshot:
    | { readonly ofCluster: (image: MetadataImage) => readonly Fields[] }
    | { readonly ofTopic: (topic: TopicImage, image: MetadataImage) => readonly Fields[] }
    | 'nothing'
  /** What listeners hear of it: the id of the topic that it changes, or what else of the cluster it changes. */
  readonly changes: ((fields: Fields) => string) | ChangedPart | 'nothing'
}

type ChangedPart = keyof {
  [K in keyof MetadataChange as MetadataChange[K] extends boolean ? K : never]: true
}

/** The fields as they are in the log, with their version before them. */
export interface Form<Fields> {
  encode(fields: Fields): Uint8Array
  decode(bytes: Uint8Array): Fields
}

/** Keeps the types of the fields to the definition. */
export function define<Fields>(definition: RecordDefinition<Fields>): RecordDefinition<Fields> {
  return definition
}

type FieldsOf<F extends readonly Field[]> = Out<ReturnType<typeof struct<F>>>

/**
 * `name` is for errors. `read`: the first and the last version that this build reads. `written` is an earlier one until the level is in
 * force from which every node reads the last.
 */
export function form<const F extends readonly Field[]>(
  name: string,
  fields: F,
  {
    read = [0, 0],
    written = 0,
  }: { readonly read?: readonly [min: number, max: number]; readonly written?: number } = {},
): Form<FieldsOf<F>> {
  // Who writes a record gives all of its fields, also those that the codec would let them leave out.
  const message = versioned({ name, versions: read, flexibleSince: 0, fields }) as unknown as MessageFormat<
    FieldsOf<F>,
    FieldsOf<F>
  >
  return {
    encode: (values) => encodeVersioned(message, written, values),
    decode: (bytes) => decodeVersioned(message, bytes).value,
  }
}

export const nodeId: Type<NodeId> = { kind: 'int32' }
