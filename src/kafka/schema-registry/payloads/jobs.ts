// What the broker and its payload threads send each other. A thread knows nothing of the registry: each job says which
// schemas the ids stand for, and the thread names what it lacks.

import type { RecordError } from '#foundation/records/validate.ts'
import type { RecordPart } from '#foundation/schemas/records/framing.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { CheckProgress } from './progress.ts'

/** A schema id, a GUID, or `NO_ID`. */
export type SchemaRef = number | string
/** Stands for the payloads that have no schema id. */
export const NO_ID = ''

/** The most distinct schema ids in the keys, and in the values, of one batch. */
export const SCHEMA_IDS_PER_BATCH_MAX = 1000

export type SchemaBinding =
  /** The keys of the schemas, of which any may match, newest first. A key always stands for the same schema. */
  | { readonly keys: readonly string[] }
  /** Why no payload with this id is valid. */
  | { readonly problem: string }

export interface PartToCheck {
  readonly part: RecordPart
  readonly bindings: ReadonlyMap<SchemaRef, SchemaBinding>
}

export interface BatchToCheck {
  readonly bytes: Uint8Array
  readonly uncompressedBytesMax: number
  /** Set for a batch of schedules, whose copies take their key from this header. */
  readonly keyHeader?: string | undefined
  /** Records with this header are not checked. */
  readonly exemptHeader?: string | undefined
  readonly parts: readonly PartToCheck[]
  /** Only then may the check take much memory, which one batch of the node does at a time. */
  readonly mayBeLarge?: boolean | undefined
  /** Where the thread marks the record that it is checking. */
  readonly progress?: CheckProgress | undefined
  /** Checks only the record with this index, to learn whether it exhausts the heap on its own. */
  readonly onlyIndex?: number | undefined
}

export interface CheckedBatch {
  readonly kind: 'checked'
  readonly records: number
  readonly invalid: number
  /** The first invalid records, with one error each, and the last one. */
  readonly errors: readonly RecordError[]
  readonly last: RecordError | undefined
  /** For each part, the ids that it has, and whether a payload with that id is invalid. */
  readonly uses: readonly ReadonlyMap<SchemaRef, boolean>[]
}

export type BatchResult =
  | CheckedBatch
  /** For each part, the ids that have no binding. */
  | { readonly kind: 'unbound'; readonly refs: readonly (readonly SchemaRef[])[] }
  | { readonly kind: 'unreadable'; readonly message: string }

export interface SchemaToCompile {
  readonly key: string
  readonly schema: SchemaWithReferences
  /** To make room, the thread may drop any schema but these. */
  readonly keep: ReadonlySet<string>
  readonly heapMegabytesMax: number
}

export type PayloadJob =
  | { readonly job: 'check'; readonly batches: readonly BatchToCheck[] }
  | ({ readonly job: 'compile' } & SchemaToCompile)

export type PayloadJobResult =
  /** A batch has to be checked again with `mayBeLarge`. */
  | { readonly kind: 'large' }
  | { readonly kind: 'results'; readonly results: readonly BatchResult[] }
  /** The check needs these schemas, and has to be repeated after they are compiled. */
  | { readonly kind: 'uncompiled'; readonly keys: readonly string[]; readonly used: ReadonlySet<string> }
  | { readonly kind: 'compiled' }
