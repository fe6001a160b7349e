// The last check before objects are deleted, independent of the caller's own checks and of the bucket lease.
//
// The caller has shown that this cluster no longer needs the objects. But a clone of the cluster may be writing to the
// same folder, and shares the older objects. When the clone commits a manifest, it deletes the one that it replaced. So
// objects are deleted only if this cluster's committed manifest is still in the store, or if the store has no other
// manifest.

import { assert } from '#foundation/base/assert.ts'
import { asLogId, asOffset, type LogId } from '#foundation/base/brand.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { TierMetadata } from './clean-metadata.ts'
import { isManifest, tieredPartitionOf } from '../object-names.ts'
import { parseTierObjectName } from './orphan-names.ts'
import { objectsOfPartition } from './orphans.ts'
import type { TieredSegmentList, ManifestCache } from '../tiered-segment-list.ts'
import { findObjectProblem } from '../verify-object.ts'

export interface DeletionGuardOptions {
  readonly store: Pick<ObjectStore, 'get' | 'list'>
  readonly lists: Pick<ManifestCache, 'open'>
  readonly metadata: Pick<TierMetadata, 'catchUp' | 'hasTopic' | 'tiers'>
  readonly log: QuietLog
}

const PARTITIONS_AT_ONCE = 8

export class DeletionGuard {
  readonly #options: DeletionGuardOptions

  constructor(options: DeletionGuardOptions) {
    this.#options = options
  }

  /** Returns the `names` that may be deleted. The others stay in the bucket as orphans. Throws ObjectStoreError. */
  async approve(names: readonly string[]): Promise<readonly string[]> {
    const partitions = [...Map.groupBy(names, logOf)]
    const approved: string[] = []
    for (let at = 0; at < partitions.length; at += PARTITIONS_AT_ONCE) {
      const some = partitions.slice(at, at + PARTITIONS_AT_ONCE)
      const verdicts = await Promise.all(some.map(([log, own]) => this.#mayDelete(log, own)))
      approved.push(...some.flatMap(([, own], i) => (verdicts[i] ? own : [])))
    }
    return approved
  }

  async #mayDelete(log: LogId, names: readonly string[]): Promise<boolean> {
    const { store, metadata } = this.#options
    const manifest = metadata.tiers.get(log)?.manifest
    // Without a committed manifest, the objects are failed uploads or leftovers of a deleted topic, and may be deleted.
    if (manifest === undefined) return true
    if ((await findObjectProblem(store, { name: manifest })) === undefined) {
      if (metadata.hasTopic(tieredPartitionOf(log).topicId)) await this.#assertUnlisted(manifest, names)
      return true
    }
    if (!(await metadata.catchUp())) {
      throw new ObjectStoreError(
        'unavailable',
        'a deletion from tiered storage cannot be verified as safe without a controller',
      )
    }
    // The manifest was missing because this cluster's own leader replaced it, so check again with the new manifest.
    if (metadata.tiers.get(log)?.manifest !== manifest) return this.#mayDelete(log, names)
    for await (const objects of objectsOfPartition(store, log)) {
      const other = objects.find(({ name }) => isManifest(name))
      if (other === undefined) continue
      const message =
        'objects are not deleted: the bucket has a different manifest (list of tiered segments) than ' +
        'the one this cluster committed, so a clone of this cluster may be using the objects'
      this.#options.log.warn(message, { missing: manifest, found: other.name })
      return false
    }
    return true
  }

  /**
   * Asserts that the manifest `name` references none of the objects. Its `setAside` names older manifests that are kept
   * after data loss, so that an operator can recover their records.
   */
  async #assertUnlisted(name: string, names: readonly string[]): Promise<void> {
    const list = await this.#options.lists.open(name)
    const { pages, setAside } = list.manifest
    const lists = new Set([name, ...setAside, ...pages.map((page) => page.name)])
    for (const objectName of names) {
      const isListed = lists.has(objectName) || (await listsSegment(list, objectName))
      assert(!isListed, () => `${objectName} is to be deleted, but ${name} lists it`)
    }
  }
}

/**
 * Whether the manifest references this segment object. The name contains the segment's first offset, so at most one
 * manifest page is read.
 */
async function listsSegment(list: TieredSegmentList, name: string): Promise<boolean> {
  const [, offset] = /\/(\d{20})-/.exec(name) ?? []
  if (offset === undefined) return false
  for await (const { records, extras } of list.from(asOffset(Number(offset)))) {
    return name === records || name === extras
  }
  return false
}

function logOf(name: string): LogId {
  assert(parseTierObjectName(name) !== undefined, () => `${name} is to be deleted, but is not a partition's`)
  const [, topicId, partition] = name.split('/')
  return asLogId(`${topicId}-${partition}`)
}
