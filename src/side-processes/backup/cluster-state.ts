// The contents of a backup other than records: the cluster's metadata, its secrets if a key was given, and the groups'
// committed offsets. Each part is written only when it has changed. Changed parts wait in `PendingClusterState` for the
// next chunk.

import { crc32c } from '#foundation/base/crc32c.ts'
import { asOffset } from '#foundation/base/brand.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import { applyMetadata, EMPTY_METADATA, type MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import type { MetadataRecord } from '#kafka/controller/metadata/metadata-records.ts'
import { recordsOfSnapshot } from '#kafka/controller/metadata/metadata-snapshot.ts'
import type { Random } from '#foundation/env/env.ts'
import { encodeVersioned } from '#foundation/protocol/message.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { SEAL_SALT_AND_NONCE_BYTES, type SecretSealer } from '#foundation/security/crypto/sealed.ts'
import { offsetsOfGroup } from './chunk-index.ts'
import type { OffsetsOfGroup } from '#side-processes/cluster-reader/offsets-of-group.ts'
import type { ClusterStateUpdate } from './chunk-draft.ts'
import { decodeBackupPart, corruptBackupError } from './object-footer.ts'
import type { BootIds } from './restarts.ts'
import type { TopicDefaults } from '#side-processes/cluster-reader/topic-defaults.ts'

export interface BackedUpClusterMetadata {
  readonly clusterId: string
  /** The offset in the metadata log that this state reflects. */
  readonly offset: number
  /** `open` is a metadata snapshot without the secrets, and `secret` is a snapshot of only the secrets. */
  readonly open: Uint8Array
  readonly secret: Uint8Array | undefined
  /** True if the cluster has users, and the operator has neither given a key nor chosen to leave them out. */
  readonly lacksKey?: boolean
  /** Ids of topics that the node has seen deleted. Nodes before version 0.3.0 report none. */
  readonly deletedTopics?: readonly string[] | undefined
}

/** Provides the cluster metadata that the Kafka protocol does not expose. */
export interface MetadataSource {
  /** Returns undefined if nothing has changed since offset `after`. Includes the secrets if `secrets` is set. */
  read(options: {
    readonly after: number | undefined
    readonly secrets: boolean
  }): Promise<BackedUpClusterMetadata | undefined>
  /** Returns the cluster's nodes, as its status lists them. */
  nodes(): Promise<readonly { readonly nodeId: number; readonly up: boolean; readonly bootId: string | null }[]>
}

export async function readBootIds(source: Pick<MetadataSource, 'nodes'>): Promise<BootIds> {
  const running = (await source.nodes()).flatMap(({ nodeId, up, bootId }) =>
    up && bootId !== null ? [{ nodeId, bootId }] : [],
  )
  return running.toSorted((a, b) => a.nodeId - b.nodeId)
}

/** The encryption context of the secrets. It names the cluster, so another cluster's secrets are rejected. */
export const secretsEncryptionContext = (clusterId: string): string => `chronik backup ${clusterId}`

export interface EncodedOffsets {
  readonly bytes: Uint8Array
  readonly hasShareGroups: boolean
}

/**
 * Encodes the groups' offsets for a chunk. `topicIds` maps topic names to ids. The `retained` groups could not be read
 * now. They come from an earlier reading, and keep the topic ids that they have.
 */
export function encodeOffsets(
  groups: readonly GroupCommittedOffsets[],
  topicIds: ReadonlyMap<string, string>,
  retained: readonly OffsetsOfGroup[] = [],
): EncodedOffsets {
  const current = groups.map((group) => {
    const topics = group.topics.map((topic) => ({ ...topic, topicId: topicIds.get(topic.name) ?? ZERO_UUID }))
    return { ...group, topics }
  })
  const all = [...current, ...retained]
  const encoded = all.flatMap((group) => {
    const bytes = encodeVersioned(offsetsOfGroup, group.isShareGroup ? 1 : 0, group)
    const length = new Uint8Array(LENGTH_BYTES)
    new DataView(length.buffer).setUint32(0, bytes.length)
    return [length, bytes]
  })
  return { bytes: new Uint8Array(Buffer.concat(encoded)), hasShareGroups: all.some(({ isShareGroup }) => isShareGroup) }
}

export class PendingClusterState {
  readonly #sealer: SecretSealer | undefined
  readonly #random: Random
  readonly #written = new Map<string, string>()
  /** The ids of deleted topics, as the cluster last reported them. */
  #deletedTopics: ReadonlySet<string> = new Set()
  #parts: { -readonly [Part in keyof ClusterStateUpdate]: ClusterStateUpdate[Part] } = {}

  constructor(sealer: SecretSealer | undefined, random: Random) {
    this.#sealer = sealer
    this.#random = random
  }

  get isEmpty(): boolean {
    return Object.keys(this.#parts).length === 0
  }

  takeMetadata({ clusterId, open, secret, deletedTopics = [] }: BackedUpClusterMetadata): void {
    const added = deletedTopics.filter((id) => !this.#deletedTopics.has(id))
    if (added.length > 0) this.#parts.deletedTopics = [...(this.#parts.deletedTopics ?? []), ...added]
    this.#deletedTopics = new Set(deletedTopics)
    if (this.#isNew('metadata', open)) this.#parts.metadata = open
    if (this.#sealer === undefined || secret === undefined) return
    if (!this.#isNew('secrets', secret)) return
    const random = this.#random.bytes(SEAL_SALT_AND_NONCE_BYTES)
    this.#parts.secrets = this.#sealer.seal(secret, secretsEncryptionContext(clusterId), random)
  }

  takeOffsets({ bytes, hasShareGroups }: EncodedOffsets): void {
    if (!this.#isNew('offsets', bytes)) return
    this.#parts.offsets = bytes
    this.#parts.hasShareGroups = hasShareGroups
  }

  /**
   * Queues offsets that may be ahead of a partition that can't be read. Null means that those given to `takeOffsets`
   * are the latest.
   */
  takeLatestOffsets(bytes: Uint8Array | null): void {
    if (this.#isNew('latestOffsets', bytes)) this.#parts.latestOffsets = bytes
  }

  /** Null means that the defaults are unknown. */
  takeTopicDefaults(defaults: TopicDefaults | null): void {
    const list = defaults === null ? null : Array.from(defaults, ([name, value]) => ({ name, value }))
    const text = new TextEncoder().encode(JSON.stringify(list))
    if (this.#isNew('topicDefaults', text)) this.#parts.topicDefaults = list
  }

  takeBootIds(bootIds: BootIds): void {
    if (this.#isNew('bootIds', new TextEncoder().encode(JSON.stringify(bootIds)))) this.#parts.bootIds = bootIds
  }

  /** Returns the parts that need to be written, and clears them. */
  drain(): ClusterStateUpdate {
    const parts = this.#parts
    this.#parts = {}
    return parts
  }

  #isNew(part: string, content: Uint8Array | null): boolean {
    const print = content === null ? 'none' : `${content.length} ${crc32c(content)}`
    if (this.#written.get(part) === print) return false
    this.#written.set(part, print)
    return true
  }
}

const LENGTH_BYTES = 4

/** Decodes the groups' offsets. `name` is the object that holds them, for error messages. Throws ObjectStoreError. */
export function* decodeBackupOffsets(bytes: Uint8Array, name: string): Generator<OffsetsOfGroup> {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  for (let at = 0; at < bytes.length;) {
    const end = at + LENGTH_BYTES + (at + LENGTH_BYTES > bytes.length ? 0 : view.getUint32(at))
    if (end > bytes.length || at + LENGTH_BYTES > bytes.length) throw corruptBackupError(name)
    const group = decodeBackupPart(offsetsOfGroup, bytes.subarray(at + LENGTH_BYTES, end), name)
    const topics = group.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map(({ shareState, ...position }) =>
        shareState.data.length > 0 ? { ...position, shareState } : position,
      ),
    }))
    yield { ...group, topics }
    at = end
  }
}

/** Thrown when the metadata was written by a later version of Chronik. */
export class MetadataTooNewError extends Failure {}

/** Rebuilds the metadata state from its snapshot parts. Throws MetadataTooNewError. */
export function metadataFromSnapshotParts(parts: readonly Uint8Array[]): MetadataState {
  return applyMetadata(EMPTY_METADATA, parts.flatMap(recordsIn), asOffset(0))
}

function recordsIn(part: Uint8Array): readonly MetadataRecord[] {
  try {
    return recordsOfSnapshot(part)
  } catch (error) {
    // The bytes are intact, so a decoding error means a newer format.
    const why = messageOfError(error)
    throw new MetadataTooNewError(`use the version of Chronik that the cluster runs, or a later one: ${why}`, {
      cause: error,
    })
  }
}
