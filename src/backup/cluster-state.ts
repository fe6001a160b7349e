// What a backup holds beside records: the cluster's metadata, its secrets where there is a key for them, and what consumer groups have
// committed. Each part is written when it has changed.

import { crc32c } from '../base/crc32c.ts'
import { asOffset } from '../base/brand.ts'
import { messageOfError } from '../base/error-text.ts'
import { Failure } from '../base/failure.ts'
import type { CommittedOfGroup } from '../client/admin/all-offsets.ts'
import { applyMetadata, EMPTY_METADATA, type MetadataState } from '../controller/metadata/metadata-state.ts'
import type { MetadataRecord } from '../controller/metadata/metadata-records.ts'
import { recordsOfSnapshot } from '../controller/metadata/metadata-snapshot.ts'
import type { Random } from '../env/env.ts'
import { encodeVersioned } from '../protocol/message.ts'
import { ZERO_UUID } from '../protocol/schema.ts'
import { SEAL_RANDOM_BYTES, type Sealer } from '../security/sealed.ts'
import { offsetsOfGroup, type OffsetsOfGroup } from './chunk-index.ts'
import type { NewStateParts } from './chunk-draft.ts'
import { decodePart, damaged } from './object-end.ts'
import type { TopicDefaults } from './topic-defaults.ts'

export interface CopiedState {
  readonly clusterId: string
  /** Of the metadata log. */
  readonly offset: number
  /** A snapshot without what is secret, and one with that alone. */
  readonly open: Uint8Array
  readonly secret: Uint8Array | undefined
  /** Ids of topics that the node has seen deleted. Nodes before version 0.3.0 report none. */
  readonly deletedTopics?: readonly string[] | undefined
}

/** What the Kafka protocol does not tell. */
export interface MetadataSource {
  /** Undefined: nothing has changed since the offset. `secrets`: with them. */
  read(options: { readonly after: number | undefined; readonly secrets: boolean }): Promise<CopiedState | undefined>
}

/** Another cluster's secrets are not taken for this one's. */
export const sealedFor = (clusterId: string): string => `chronik backup ${clusterId}`

export interface EncodedOffsets {
  readonly bytes: Uint8Array
  readonly hasShareGroups: boolean
}

/** `topicIds`: by name. */
export function encodeOffsets(
  groups: readonly CommittedOfGroup[],
  topicIds: ReadonlyMap<string, string>,
): EncodedOffsets {
  const encoded = groups.flatMap((group) => {
    const topics = group.topics.map((one) => ({ ...one, topicId: topicIds.get(one.name) ?? ZERO_UUID }))
    const bytes = encodeVersioned(offsetsOfGroup, group.isShareGroup ? 1 : 0, { ...group, topics })
    const length = new Uint8Array(LENGTH_BYTES)
    new DataView(length.buffer).setUint32(0, bytes.length)
    return [length, bytes]
  })
  return {
    bytes: new Uint8Array(Buffer.concat(encoded)),
    hasShareGroups: groups.some(({ isShareGroup }) => isShareGroup),
  }
}

export class StateParts {
  readonly #sealer: Sealer | undefined
  readonly #random: Random
  readonly #written = new Map<string, string>()
  /** As last reported. */
  #deletedTopics: ReadonlySet<string> = new Set()
  #parts: { -readonly [Part in keyof NewStateParts]: NewStateParts[Part] } = {}

  constructor(sealer: Sealer | undefined, random: Random) {
    this.#sealer = sealer
    this.#random = random
  }

  get isEmpty(): boolean {
    return Object.keys(this.#parts).length === 0
  }

  takeMetadata({ clusterId, open, secret, deletedTopics = [] }: CopiedState): void {
    const added = deletedTopics.filter((id) => !this.#deletedTopics.has(id))
    if (added.length > 0) this.#parts.deletedTopics = [...(this.#parts.deletedTopics ?? []), ...added]
    this.#deletedTopics = new Set(deletedTopics)
    if (this.#isNew('metadata', open)) this.#parts.metadata = open
    if (this.#sealer === undefined || secret === undefined) return
    if (!this.#isNew('secrets', secret)) return
    const random = this.#random.bytes(SEAL_RANDOM_BYTES)
    this.#parts.secrets = this.#sealer.seal(secret, sealedFor(clusterId), random)
  }

  takeOffsets({ bytes, hasShareGroups }: EncodedOffsets): void {
    if (!this.#isNew('offsets', bytes)) return
    this.#parts.offsets = bytes
    this.#parts.hasShareGroups = hasShareGroups
  }

  /** Null: they are unknown. */
  takeTopicDefaults(defaults: TopicDefaults | null): void {
    const list = defaults === null ? null : Array.from(defaults, ([name, value]) => ({ name, value }))
    const text = new TextEncoder().encode(JSON.stringify(list))
    if (this.#isNew('topicDefaults', text)) this.#parts.topicDefaults = list
  }

  /** Those that are to be written, which are the caller's from here on. */
  give(): NewStateParts {
    const parts = this.#parts
    this.#parts = {}
    return parts
  }

  #isNew(part: string, content: Uint8Array): boolean {
    const print = `${content.length} ${crc32c(content)}`
    if (this.#written.get(part) === print) return false
    this.#written.set(part, print)
    return true
  }
}

const LENGTH_BYTES = 4

/** Throws ObjectStoreError. `name`: of the object that holds them. */
export function* offsetsIn(bytes: Uint8Array, name: string): Generator<OffsetsOfGroup> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length;) {
    const end = at + LENGTH_BYTES + (at + LENGTH_BYTES > bytes.length ? 0 : view.getUint32(at))
    if (end > bytes.length || at + LENGTH_BYTES > bytes.length) throw damaged(name)
    yield decodePart(offsetsOfGroup, bytes.subarray(at + LENGTH_BYTES, end), name)
    at = end
  }
}

/** A later version of Chronik wrote it. */
export class LaterMetadata extends Failure {}

/** The metadata as nodes have it, from its parts. Throws LaterMetadata. */
export function metadataFrom(parts: readonly Uint8Array[]): MetadataState {
  return applyMetadata(EMPTY_METADATA, parts.flatMap(recordsIn), asOffset(0))
}

function recordsIn(part: Uint8Array): readonly MetadataRecord[] {
  try {
    return recordsOfSnapshot(part)
  } catch (error) {
    // The bytes are as they were written.
    const why = messageOfError(error)
    throw new LaterMetadata(`use the version of Chronik that the cluster runs, or a later one: ${why}`, {
      cause: error,
    })
  }
}
