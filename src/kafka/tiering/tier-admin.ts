// The operator commands of tiered storage: `chronik tier check` and `chronik tier claim`.
//
// `check` finds missing or damaged objects, and orphans. `claim` takes the bucket lease by force.

import type { LogId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { Deadline, retry } from '#foundation/env/retry.ts'
import { type ObjectStore, ObjectStoreError } from '#foundation/objects/object-store.ts'
import { TierCheckJobs } from './check-jobs.ts'
import type { TierMetadata } from './clean/clean-metadata.ts'
import type { TierCleaner } from './clean/clean.ts'
import { adviceOn, type DamageAdvice, type DamagedPartition } from './damage-advice.ts'
import { type DamagedObject, findDamagedObjects } from './damage-check.ts'
import type { BucketFence, FenceStatus } from './fence/bucket-fence.ts'
import { tieredPartitionOf } from './object-names.ts'
import type { OrphanCheckPage } from './clean/orphan-check.ts'

export interface DamagedPartitionObject extends DamagedObject {
  readonly topic: string
  readonly partition: number
}

export interface TierCheckPage extends OrphanCheckPage {
  readonly damaged: readonly DamagedPartitionObject[]
  /** One entry for each partition in `damaged`. */
  readonly advice?: readonly DamageAdvice[]
  readonly fence: FenceStatus
}

type Findings = Omit<TierCheckPage, 'fence'>

export interface TierAdminOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>
  readonly store: Pick<ObjectStore, 'get' | 'list'>
  readonly metadata: Pick<TierMetadata, 'catchUp' | 'tiers'>
  /** Finds and deletes the bucket's orphans. It is unrelated to log compaction. */
  readonly cleaner: Pick<TierCleaner, 'checkOrphans'>
  readonly fence: Pick<BucketFence, 'check' | 'claim'>
  /** Returns undefined if the topic has been deleted. */
  readonly topicName: (topicId: string) => string | undefined
  /** Uploads the partition's damaged objects again, as far as this node has their records on disk. */
  readonly repair: (log: LogId) => void
  readonly replicasOf: (log: LogId) => Pick<DamagedPartition, 'replicas' | 'local'>
  readonly replacementMs: number
}

/** The time limit for a response, because CLI commands report a node as unresponsive after ten seconds. */
const RESPONSE_MS = 5_000
/** Long enough for a controller election, or for the lease renewal after a restart. */
const WAIT_MS_MAX = 90_000
const RETRY_MS = 1_000

const NOT_YET =
  'no objects can be removed until the restarted cluster has renewed its bucket lease; try again in a minute'

export class TierAdmin {
  readonly #options: TierAdminOptions
  readonly #jobs: TierCheckJobs<Findings>

  constructor(options: TierAdminOptions) {
    this.#options = options
    this.#jobs = new TierCheckJobs(options.env)
  }

  /**
   * Checks one page of partitions after the cursor `after`. The page is empty while the step is still running. `remove`
   * deletes orphans. Throws ObjectStoreError.
   */
  async check(remove: boolean, after?: string): Promise<TierCheckPage> {
    const deadline = new Deadline(this.#options.env.clock, RESPONSE_MS)
    const fence = await this.#retrying(RESPONSE_MS, () => this.#options.fence.check())
    const outcome = await this.#jobs.wait(after, deadline.leftMs, (from) =>
      this.#retrying(WAIT_MS_MAX, () => this.#step(remove, from)),
    )
    if ('page' in outcome) return { ...outcome.page, fence }
    return { objects: [], count: 0, bytes: 0, damaged: [], next: outcome.cursor, fence }
  }

  #retrying<T>(timeoutMs: number, attempt: () => Promise<T>): Promise<T> {
    const isRetriable = (error: unknown): boolean => error instanceof ObjectStoreError && error.code === 'unavailable'
    return retry(this.#options.env, { delay: RETRY_MS, timeoutMs, isRetriable }, attempt)
  }

  async #step(remove: boolean, after: string | undefined): Promise<Findings> {
    const { cleaner, topicName, repair } = this.#options
    const fence = remove ? await this.#options.fence.check() : undefined
    if (fence !== undefined && fence.state !== 'open') {
      const code = fence.state === 'waiting' ? 'unavailable' : 'refused'
      throw new ObjectStoreError(code, fence.reason ?? NOT_YET)
    }
    const damaged: DamagedPartitionObject[] = []
    const advice: DamageAdvice[] = []
    const inspect = async (log: LogId): Promise<boolean> => {
      const { topicId, partition } = tieredPartitionOf(log)
      if (topicName(topicId) === undefined) return false
      const objects = await this.#damageOf(log)
      const topic = topicName(topicId)
      if (topic !== undefined) damaged.push(...objects.map((object) => ({ topic, partition, ...object })))
      if (objects.length > 0) repair(log)
      if (objects.length > 0 && topic !== undefined)
        advice.push(...(await this.#adviceOn({ log, topic, partition, objects })))
      // Skip the orphan check of a damaged partition: an apparent orphan may be the only other copy of the damaged
      // data.
      return objects.length === 0
    }
    return { ...(await cleaner.checkOrphans(remove, after, inspect)), damaged, ...(advice.length > 0 && { advice }) }
  }

  async #adviceOn(damage: Pick<DamagedPartition, 'log' | 'topic' | 'partition' | 'objects'>): Promise<DamageAdvice[]> {
    const { store, metadata, replicasOf, replacementMs } = this.#options
    const fence = await this.#options.fence.check()
    const state = metadata.tiers.get(damage.log)
    if (state === undefined) return []
    return [await adviceOn(store, { ...damage, ...replicasOf(damage.log), state, fence, replacementMs })]
  }

  /**
   * Returns the partition's damaged objects. If the store denies access, reports that as damage instead of throwing, so
   * that the other partitions are still checked.
   */
  async #damageOf(log: LogId): Promise<readonly DamagedObject[]> {
    const { store, metadata } = this.#options
    try {
      return (await findDamagedObjects(store, metadata, log)).objects
    } catch (error) {
      const state = metadata.tiers.get(log)
      if (!(error instanceof ObjectStoreError) || error.code === 'unavailable') throw error
      if (state === undefined) return []
      const problem = `lists objects that could not be checked: ${error.message}`
      return [{ name: state.manifest, problem, from: state.start, to: state.end.offset }]
    }
  }

  /** Takes the bucket lease for this cluster. Fails with ObjectStoreError. */
  claim(): Promise<FenceStatus> {
    return this.#retrying(RESPONSE_MS, () => this.#options.fence.claim())
  }
}
