// What operators ask of tiered storage: `chronik tier check` and `chronik tier claim`.

import type { LogId } from '../base/brand.ts'
import type { Env } from '../env/env.ts'
import { Deadline, retry } from '../env/retry.ts'
import { type ObjectStore, ObjectStoreError } from '../objects/object-store.ts'
import { CheckJobs } from './check-jobs.ts'
import type { TierMetadata } from './clean/clean-metadata.ts'
import type { TierCleaner } from './clean/clean.ts'
import { type DamagedObject, damageOf } from './damage-check.ts'
import type { BucketFence, FenceStatus } from './fence/bucket-fence.ts'
import { tieredPartitionOf } from './object-names.ts'
import type { OrphanPage } from './clean/orphan-check.ts'

export interface NamedDamage extends DamagedObject {
  readonly topic: string
  readonly partition: number
}

export interface TierCheckPage extends OrphanPage {
  readonly damaged: readonly NamedDamage[]
  readonly fence: FenceStatus
}

type Findings = Omit<TierCheckPage, 'fence'>

export interface TierAdminOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random'>
  readonly store: Pick<ObjectStore, 'get' | 'list'>
  readonly metadata: Pick<TierMetadata, 'catchUp' | 'tiers'>
  readonly cleaner: Pick<TierCleaner, 'checkOrphans'>
  readonly fence: Pick<BucketFence, 'check' | 'claim'>
  /** Undefined: the topic is deleted. */
  readonly topicName: (topicId: string) => string | undefined
  /** Uploads again what this node has on disk of the partition's damaged objects. */
  readonly repair: (log: LogId) => void
}

/** Commands blame the node after ten seconds of silence. */
const RESPONSE_MS = 5_000
/** For an election of the controller, or the renewal of the lease after a restart. */
const WAIT_MS_MAX = 90_000
const RETRY_MS = 1_000

const NOT_YET =
  'no objects can be removed until the restarted cluster has renewed its bucket lease; try again in a minute'

export class TierAdmin {
  readonly #options: TierAdminOptions
  readonly #jobs: CheckJobs<Findings>

  constructor(options: TierAdminOptions) {
    this.#options = options
    this.#jobs = new CheckJobs(options.env)
  }

  /** Some partitions, after `after`; perhaps none yet. `remove`: their orphans are deleted. Fails with ObjectStoreError. */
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
    const damaged: NamedDamage[] = []
    const inspect = async (log: LogId): Promise<boolean> => {
      const { topicId, partition } = tieredPartitionOf(log)
      if (topicName(topicId) === undefined) return false
      const objects = await this.#damageOf(log)
      const topic = topicName(topicId)
      if (topic !== undefined) damaged.push(...objects.map((one) => ({ topic, partition, ...one })))
      if (objects.length > 0) repair(log)
      // What looks like an orphan may be the only other copy of what is damaged.
      return objects.length === 0
    }
    return { ...(await cleaner.checkOrphans(remove, after, inspect)), damaged }
  }

  /** A partition whose objects the store refuses to show counts as damaged, and the others are still checked. */
  async #damageOf(log: LogId): Promise<readonly DamagedObject[]> {
    const { store, metadata } = this.#options
    try {
      return (await damageOf(store, metadata, log)).objects
    } catch (error) {
      const state = metadata.tiers.get(log)
      if (!(error instanceof ObjectStoreError) || error.code === 'unavailable') throw error
      if (state === undefined) return []
      const problem = `lists objects that could not be checked: ${error.message}`
      return [{ name: state.manifest, problem, from: state.start, to: state.end.offset }]
    }
  }

  /** Fails with ObjectStoreError. */
  claim(): Promise<FenceStatus> {
    return this.#retrying(RESPONSE_MS, () => this.#options.fence.claim())
  }
}
