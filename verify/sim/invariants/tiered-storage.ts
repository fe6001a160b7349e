// The invariants between the metadata, the bucket and the disks: every object in an active manifest exists, no replica deletes more
// than the manifest covers, and no orphaned object remains in the end.

import { asLogId, type LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { PROBE_FOLDER } from '#foundation/objects/self-testing-store.ts'
import type { SimS3 } from '#foundation/objects/testing/sim-s3.ts'
import { baseOffsetAt, batchPositionsIn, lastOffsetAt, leaderEpochAt } from '#foundation/records/batch-header.ts'
import { LEASE_FOLDER } from '#kafka/tiering/fence/lease-markers.ts'
import { decodeManifest, decodeManifestPage } from '#kafka/tiering/manifest-codec.ts'
import type { Manifest, TieredSegment } from '#kafka/tiering/manifest.ts'
import { isManifest, tieredPartitionOf } from '#kafka/tiering/object-names.ts'
import type { RaftInvariants } from './raft.ts'
import type { Problem } from '../world/problems.ts'

interface InForce {
  readonly state: TierState
  readonly segments: readonly TieredSegment[]
  /** The objects that the manifest references. */
  readonly objects: ReadonlySet<string>
}

type Alive = (node: number, start: number) => boolean

export class TieringInvariantChecker {
  /** Whether other clusters or a backup share the bucket. If so, objects outside this cluster's folder do not count as orphans. */
  isShared = false
  readonly #store: SimS3
  readonly #invariants: RaftInvariants
  readonly #report: (problem: Problem) => void
  /** The newest metadata image that any node has applied. */
  #image: MetadataImage | undefined
  readonly #inForce = new Map<LogId, InForce>()
  readonly #everTieredTopics = new Set<string>()
  /** Topics that already had a manifest in the bucket when a node started. The restarted uploader may not know about that manifest. */
  readonly #interruptedTopics = new Set<string>()
  /** The contents of the objects that a fault has taken away, by their bucket keys. */
  readonly #vanished = new Map<string, Uint8Array>()

  constructor(store: SimS3, invariants: RaftInvariants, report: (problem: Problem) => void) {
    this.#store = store
    this.#invariants = invariants
    this.#report = report
    const { objects } = store.server
    const remove = objects.delete.bind(objects)
    objects.delete = (key) => {
      this.#onDeleted(key)
      return remove(key)
    }
  }

  /** The total number of segments in the active manifests. */
  get segments(): number {
    return [...this.#inForce.values()].reduce((sum, { segments }) => sum + segments.length, 0)
  }

  /** The bucket keys of the objects of each partition's newest segment, which expires last. */
  newestKeys(): string[] {
    const newest = [...this.#inForce].flatMap(([log, { segments }]) => (this.#exists(log) ? segments.slice(-1) : []))
    return newest.flatMap(({ records, extras }) => [records, extras]).map((name) => `${this.#image?.clusterId}/${name}`)
  }

  /** Each partition's active manifest and pages, by their bucket keys, with the segments that they lead to. */
  lists(): { readonly key: string; readonly log: LogId; readonly segments: readonly TieredSegment[] }[] {
    return [...this.#inForce].flatMap(([log, { objects, segments }]) => {
      const names =
        segments.length > 0 && this.#exists(log) ? [...objects].filter((name) => name.endsWith('.json')) : []
      return names.map((name) => ({ key: `${this.#image?.clusterId}/${name}`, log, segments }))
    })
  }

  /** The segments of the partition's active manifest, as the bucket lists them now. */
  listedSegments(log: LogId): readonly TieredSegment[] {
    const state = this.#inForce.get(log)?.state
    return (state && this.#read(log, state)?.segments) ?? []
  }

  /** Takes an object away as a fault of the store. Nodes can't know at once, so their next manifests may still refer to it. */
  takeAway(key: string): void {
    const { objects } = this.#store.server
    this.#vanished.set(key, objects.get(key)!.bytes)
    // The bucket's own `delete` would report the loss as a node's fault.
    Map.prototype.delete.call(objects, key)
  }

  /** Starts tracking a node's metadata. Called each time the node starts. */
  follow(metadata: Pick<MetadataView, 'image' | 'onChange'>): void {
    for (const key of this.#store.server.objects.keys()) {
      if (isManifest(key)) this.#interruptedTopics.add(key.split('/')[2]!)
    }
    this.#take(metadata.image)
    metadata.onChange(({ image }) => this.#take(image))
  }

  #take(image: MetadataImage): void {
    if (image.offset <= (this.#image?.offset ?? -1)) return
    this.#image = image
    for (const log of this.#inForce.keys()) if (!image.tiers.has(log)) this.#inForce.delete(log)
    for (const [log, state] of image.tiers) {
      this.#everTieredTopics.add(tieredPartitionOf(log).topicId)
      if (this.#inForce.get(log)?.state.manifest === state.manifest) continue
      const found = this.#read(log, state)
      if (found === undefined) continue
      this.#checkSegments(log, found)
      this.#inForce.set(log, found)
    }
  }

  #object(name: string): Uint8Array | undefined {
    const key = `${this.#image?.clusterId}/${name}`
    return this.#store.server.objects.get(key)?.bytes ?? this.#vanished.get(key)
  }

  #read(log: LogId, state: TierState): InForce | undefined {
    const lists: string[] = [state.manifest]
    const told = this.#object(state.manifest)
    if (told === undefined) {
      this.#lacks(log, state, state.manifest)
      return undefined
    }
    const manifest: Manifest = decodeManifest(told, state.manifest)
    const segments: TieredSegment[] = []
    for (const { name, from } of manifest.pages) {
      const page = this.#object(name)
      if (page === undefined) this.#lacks(log, state, name)
      else segments.push(...decodeManifestPage(page, name).filter((segment) => segment.from >= from))
      lists.push(name)
    }
    segments.push(...manifest.segments)
    const named = segments.flatMap(({ records, extras }) => [records, extras])
    return { state, segments, objects: new Set([...lists, ...named]) }
  }

  /** Checks that the segments are contiguous, and that each holds the batches that were committed at its offsets. */
  #checkSegments(log: LogId, { state, segments }: InForce): void {
    const known = new Set(this.#inForce.get(log)?.segments.map(({ records }) => records))
    let next: number | undefined
    for (const segment of segments) {
      const { from, to, records, extras } = segment
      if (next !== undefined && next !== from) {
        this.#fails(log, state, `its segments go from ${next} on at ${from}`)
      }
      next = to
      if (known.has(records)) continue
      if (this.#object(extras) === undefined) this.#lacks(log, state, extras)
      const bytes = this.#object(records)
      const text = bytes === undefined ? 'is not there' : this.#contentProblem(log, segment, bytes)
      if (text !== undefined) this.#fails(log, state, `${records} ${text}`)
    }
    if ((next ?? state.end.offset) !== state.end.offset) {
      this.#fails(log, state, `it ends at ${state.end.offset}, and its segments at ${next}`)
    }
  }

  #contentProblem(log: LogId, segment: TieredSegment, bytes: Uint8Array): string | undefined {
    if (bytes.length !== segment.bytes) return `has ${bytes.length} bytes, not ${segment.bytes}`
    let next: number = segment.from
    for (const at of batchPositionsIn(bytes)) {
      if (next >= segment.to) break
      const base = baseOffsetAt(bytes, at)
      if (base !== next) return `has a batch at ${base}, not ${next}`
      const epoch = this.#invariants.epochAt(log, base)
      const told = leaderEpochAt(bytes, at)
      if (epoch !== told) return `has a batch of epoch ${told} at ${base}, where ${epoch} was committed`
      next = lastOffsetAt(bytes, at) + 1
    }
    return next < segment.to ? `ends at ${next}` : undefined
  }

  #isForeign(key: string): boolean {
    return this.isShared && !key.startsWith(`${this.#image?.clusterId}/`)
  }

  #onDeleted(key: string): void {
    if (this.#isForeign(key)) return
    const name = key.slice((this.#image?.clusterId.length ?? 0) + 1)
    const [, topicId = '', partition = ''] = name.split('/')
    const log = asLogId(`${topicId}-${partition}`)
    const inForce = this.#inForce.get(log)
    if (inForce?.objects.has(name) !== true || !this.#exists(log)) return
    this.#fails(log, inForce.state, `${name} is deleted, although the manifest leads to it`)
  }

  /** Checks that no replica has deleted local data that the bucket lacks. Call it periodically. */
  check(alive: Alive): void {
    const image = this.#image
    if (image === undefined) return
    for (const { id, logStart: seenStart, replicas } of this.#invariants.replicas(alive)) {
      // Take the higher of Raft's and storage's log start offsets, because the two are updated at different times.
      const logStart = Math.max(seenStart, ...replicas.map(({ group }) => group.stored.logStart))
      for (const { node, group } of replicas) {
        const { localStart } = group.stored
        if (localStart <= logStart || !this.#exists(id)) continue
        const state = image.tiers.get(id)
        if (state !== undefined && state.start <= logStart && localStart <= state.end.offset) continue
        const there = state === undefined ? 'nothing' : `${state.start} to ${state.end.offset}`
        const text = `it begins at ${localStart}, the log at ${logStart}, and the bucket has ${there}`
        this.#report({ name: 'released-too-much', where: `${id} on node ${node}`, text })
      }
    }
  }

  #exists(log: LogId): boolean {
    return this.#image?.topicsById.has(tieredPartitionOf(log).topicId) === true
  }

  /** Yields the objects that no active manifest references, and the tier states of partitions that no longer exist. */
  *orphans(): Iterable<string> {
    const image = this.#image
    if (image === undefined) return
    for (const log of image.tiers.keys()) if (!this.#exists(log)) yield `the metadata knows ${log}`
    const ledTo = new Set([...this.#inForce.values()].flatMap(({ objects }) => [...objects]))
    for (const key of this.#store.server.objects.keys()) {
      if (this.#isForeign(key)) continue
      const name = key.slice(image.clusterId.length + 1)
      if (name.startsWith(LEASE_FOLDER) || name.startsWith(PROBE_FOLDER)) continue
      const [, topicId = '', partition = ''] = name.split('/')
      // Before a partition has a manifest, an orphan can't be distinguished from an upload that the first manifest will reference.
      const isEarly = image.topicsById.has(topicId) && !image.tiers.has(asLogId(`${topicId}-${partition}`))
      // Excuse a topic's uncommitted first upload. Cleanup keeps it, because it could be the last copy of a lost topic
      // (`OrphanCheckOptions.sparesTopics`).
      const isSpared = this.#interruptedTopics.has(topicId) && !this.#everTieredTopics.has(topicId)
      if (!ledTo.has(name) && !isEarly && !isSpared) yield name
    }
  }

  #lacks(log: LogId, state: TierState, name: string): void {
    this.#fails(log, state, `${name} is not there`)
  }

  #fails(log: LogId, { manifest }: TierState, text: string): void {
    this.#report({ name: 'bucket-incomplete', where: log, text: `${manifest}: ${text}` })
  }
}
