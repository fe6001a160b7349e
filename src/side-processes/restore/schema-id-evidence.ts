// Tells schema ids from binary data that only begins like one. The 64-bit integer 20,000,000, for example, begins with
// the bytes 0 0 0 0 1, as does a record of schema 1. A restore uses this to decide whether a topic really uses an id
// that conflicts with the target's registry. A `part` is a record's key or value.

import {
  frameOf,
  isSchemaIdHeader,
  type RecordPart,
  type UndecodedRecord,
} from '#foundation/schemas/records/framing.ts'

const INT64_BYTES = 8
/** Enough samples for consecutive integers to take every value of their last byte. */
const SAMPLES_MAX = 256

export interface SchemaIdFacts {
  /** Whether a use of the id matters. */
  readonly isWanted: (id: number) => boolean
  /** Whether the topic's own subject for this part has the id. */
  readonly isOfOwnSubject: (id: number, part: RecordPart) => boolean
  /** Whether the backup's schema decodes the payload. Undefined if that schema is not available. */
  readonly decodes: (id: number, payload: Uint8Array) => Promise<boolean | undefined>
}

/** Counts the keys, or the values, that begin with one id. Those with the size of an integer are counted separately. */
interface Tally {
  readonly id: number
  readonly part: RecordPart
  readonly hasIntegerSize: boolean
  sampled: number
  decoded: number
}

/** Collects what one topic's records show. */
export class SchemaIdEvidence {
  readonly #facts: SchemaIdFacts
  readonly #tallies = new Map<string, Tally>()
  /** The parts in which some record has 8 bytes that can't be a schema id. */
  readonly #integerParts = new Set<RecordPart>()
  #provenId: number | undefined

  constructor(facts: SchemaIdFacts) {
    this.#facts = facts
  }

  /** True once further records can't change that the topic uses a wanted id. */
  get isConclusive(): boolean {
    return this.#provenId !== undefined
  }

  /** A wanted id that the records use. */
  get usedId(): number | undefined {
    return this.#provenId ?? [...this.#tallies.values()].find((tally) => this.#showsUse(tally))?.id
  }

  /** A wanted id with which some record begins, perhaps by chance. */
  get resembledId(): number | undefined {
    return this.#tallies.values().next().value?.id
  }

  async add(records: readonly UndecodedRecord[], part: RecordPart): Promise<void> {
    const { isWanted, isOfOwnSubject, decodes } = this.#facts
    for (const record of records) {
      if (this.isConclusive) return
      const frame = frameOf(record, part)
      const hasIntegerSize = record[part]?.length === INT64_BYTES
      if (frame === undefined && hasIntegerSize) this.#integerParts.add(part)
      if (frame === undefined || !('id' in frame.schemaId) || !isWanted(frame.schemaId.id)) continue
      const { id } = frame.schemaId
      if (isOfOwnSubject(id, part) || record.headers.some(({ key }) => isSchemaIdHeader(key, part))) {
        this.#provenId = id
        return
      }
      const tally = this.#tallies.getOrInsertComputed(`${id} ${part} ${hasIntegerSize}`, () => ({
        id,
        part,
        hasIntegerSize,
        sampled: 0,
        decoded: 0,
      }))
      if (tally.sampled === SAMPLES_MAX) continue
      tally.sampled++
      if ((await decodes(id, frame.payload)) ?? !hasIntegerSize) tally.decoded++
      if (tally.sampled === SAMPLES_MAX && !hasIntegerSize && this.#showsUse(tally)) this.#provenId = id
    }
  }

  /**
   * Whether the samples show a real schema id. Some 8-byte integers decode by chance, so all samples of that size must
   * decode. For other sizes half suffice, so that a few malformed records do not hide the rest.
   */
  #showsUse({ part, hasIntegerSize, sampled, decoded }: Tally): boolean {
    return hasIntegerSize ? decoded === sampled && !this.#integerParts.has(part) : 2 * decoded >= sampled
  }
}
