// Restores a backup into a running cluster. It keeps no local state: a new run resumes from the topics' configs and log end offsets.

import type { PointInTimeBackupView } from '../backup/open-backup.ts'
import { StoreRetrier } from '../backup/store-retrier.ts'
import { alterConfig } from '../client/admin/configs.ts'
import type { Cluster } from '../client/cluster.ts'
import type { Env } from '../env/env.ts'
import type { ObjectStore } from '../objects/object-store.ts'
import type { SecretSealer } from '../security/sealed.ts'
import { type TopicToRestore, type RestoreTopicSelection, withConfigs } from './chosen-topics.ts'
import {
  reserveOldProducerIds,
  type RestoredSettings,
  restoreSecuritySettings,
  restoreConfigs,
} from './cluster-settings.ts'
import { EffectiveConfigs } from './effective-configs.ts'
import { TopicSetRestorer } from './restore-batch.ts'
import type { TransactionAbortedByRestore } from './finish-topic.ts'
import { restoreGroupConfigs } from './group-configs.ts'
import { GroupOffsetsRestorer } from './group-offsets.ts'
import { deleteRestoredFromConfig, createRestoreTopics } from './target-topics.ts'
import { forEachPipelined } from './pipelined.ts'
import { findTopicsWithMissingObjects } from './preflight.ts'
import { isPerItemRestoreError, type RestoreFailure } from './restore-failures.ts'
import { planRestore, type RestorePlan } from './restore-plan.ts'
import { finishRestoredSchedules, type SuggestCommand } from './restored-schedules.ts'
import { findUnresumableTopics } from './resumed-records.ts'
import { splitIntoRestoreRounds } from './topic-rounds.ts'

export interface RestoreOptions extends RestoreTopicSelection {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>
  readonly cluster: Cluster
  readonly store: ObjectStore
  readonly backup: PointInTimeBackupView
  readonly sealer: SecretSealer | undefined
  readonly memoryBytes?: number
  /** The topics will be compared with the backup, so no schedule is appended again. */
  readonly isDrill?: boolean
  readonly suggest?: SuggestCommand
}

const MEMORY_BYTES = 128 * 1024 * 1024

/** Thrown when the restore was interrupted by `end`. */
export class RestoreEnded extends Error {
  override readonly name = 'RestoreEnded'
}

/** Thrown when some items failed. Everything else was restored, and another run retries the failures. */
export class RestoreIncomplete extends Error {
  override readonly name = 'RestoreIncomplete'
  readonly restored: RestoredCluster
  readonly failures: readonly RestoreFailure[]
  constructor(restored: RestoredCluster, failures: readonly RestoreFailure[]) {
    super(failures.map(({ what, error }) => `${what}: ${error.message}`).join('\n'))
    this.restored = restored
    this.failures = failures
  }
}

export interface RestoredCluster {
  readonly topics: number
  readonly partitions: number
  readonly bytes: number
  readonly groups: number
  readonly groupConfigs: number
  readonly aborted: readonly TransactionAbortedByRestore[]
  /** Undefined if only some topics were requested. */
  readonly settings: RestoredSettings | undefined
  /** Topics that were not restored because the cluster has other topics with their names. */
  readonly skipped: readonly TopicToRestore[]
  readonly leftOut: readonly string[]
  /** What the operator must know about the restored schedule topics. */
  readonly schedules: readonly string[]
}

export interface RestoreProgress {
  readonly topics: number
  readonly topicsDone: number
  readonly bytes: number
  /** Why the cluster refused a write, if it has accepted none since: a full disk, for example. */
  readonly delay: string | undefined
  /** The transactions aborted in the topics that are complete so far. */
  readonly aborted: readonly TransactionAbortedByRestore[]
}

export class RestoreRun {
  readonly #options: RestoreOptions
  readonly #retrier: StoreRetrier
  readonly #aborted: TransactionAbortedByRestore[] = []
  readonly #failures: RestoreFailure[] = []
  #round: TopicSetRestorer | undefined
  #reason: RestoreEnded | undefined
  #topicsDone = 0
  #topics = 0
  #bytes = 0
  #delay: string | undefined

  constructor(options: RestoreOptions) {
    this.#options = options
    this.#retrier = new StoreRetrier(options.env, () => undefined)
  }

  get progress(): RestoreProgress {
    return {
      topics: this.#topics,
      topicsDone: this.#topicsDone,
      bytes: this.#bytes,
      delay: this.#delay,
      aborted: this.#aborted,
    }
  }

  /** Changes nothing. Throws RestoreRefused, WrongKey, ObjectStoreError, KafkaError, RequestError. */
  plan(): Promise<RestorePlan> {
    return planRestore(this.#options)
  }

  /** For a dry run: the topics that `run` would fail, as far as that is known without reading all records. Throws as `plan` does. */
  async expectedFailures({ backup, begun, missing }: RestorePlan): Promise<readonly RestoreFailure[]> {
    const { store } = this.#options
    const lacking = await findTopicsWithMissingObjects(store, backup, [...begun, ...missing])
    return [...lacking, ...(await this.#findUnresumable(backup, withoutFailed(begun, lacking)))]
  }

  /** Carries out the plan. After a failure or `end`, the restore can be run again. Throws as `plan` does, and RestoreIncomplete. */
  async run(plan: RestorePlan): Promise<RestoredCluster> {
    const { cluster, topics: names } = this.#options
    const { backup, metadata, missing, begun, complete } = plan
    this.#topics = begun.length + missing.length
    const configs = names === undefined ? await restoreConfigs(cluster, metadata, plan) : undefined
    if (this.#topics > 0) await reserveOldProducerIds(cluster, metadata)
    // The cluster-wide configs that were just restored may have changed the defaults.
    const effective =
      (configs?.configs ?? 0) === 0
        ? plan.effective
        : await EffectiveConfigs.read(cluster, backup.topicDefaults, metadata)
    const refusals = await createRestoreTopics(
      cluster,
      missing.map((topic) => withConfigs(topic, effective.pinned(topic))),
    )
    // A producer that is still running may have auto-created a topic since the plan was made.
    const taken = new Set<string>()
    for (const { topic, error } of refusals) {
      if (names === undefined && error.error === 'TOPIC_ALREADY_EXISTS') taken.add(topic.name)
      else this.#failures.push({ what: `topic ${topic.name}`, error })
    }
    // Restore group configs after the topics, which they may name, and before clients can authenticate and join the groups.
    const groupsLeftOut: string[] = []
    const groupConfigs = names === undefined ? await restoreGroupConfigs(cluster, metadata, groupsLeftOut) : 0
    const settings =
      configs === undefined ? undefined : await restoreSecuritySettings(cluster, plan, configs, this.#failures)
    const refusedNames = new Set(refusals.map(({ topic }) => topic.name))
    const topics = [...(await this.#resume(plan)), ...missing.filter(({ name }) => !refusedNames.has(name))]
    this.#topics = topics.length
    const positions = await GroupOffsetsRestorer.of(backup, cluster, topics)
    for (const round of splitIntoRestoreRounds(topics, plan.bytes)) await this.#fill(round, plan, positions)
    const done = withoutFailed(topics, this.#failures)
    const { refused } = positions
    const restored = {
      topics: done.length,
      partitions: done.reduce((sum, one) => sum + one.partitions, 0),
      bytes: this.#bytes,
      groups: positions.restored,
      groupConfigs,
      aborted: this.#aborted,
      settings,
      schedules:
        this.#options.isDrill === true
          ? []
          : await finishRestoredSchedules(
              cluster,
              backup,
              metadata,
              [...done, ...complete],
              plan.level,
              this.#options.suggest,
            ),
      skipped: [...plan.skipped, ...missing.filter(({ name }) => taken.has(name))],
      leftOut: [
        ...plan.leftOut,
        ...(settings?.leftOut ?? []),
        ...(complete.length === 0 ? [] : [`topics that an earlier run restored (${complete.length})`]),
        ...groupsLeftOut,
        ...Array.from(refused, ([group, reason]) => `offsets of group ${group}, which ${reason}`),
      ],
    }
    // On failure, keep `chronik.restored.from`, by which the next run recognizes the complete topics.
    if (this.#failures.length > 0) throw new RestoreIncomplete(restored, this.#failures)
    await deleteRestoredFromConfig(
      cluster,
      [...topics, ...complete].map(({ name }) => name),
    )
    return restored
  }

  /** Interrupts the restore: `run` fails with RestoreEnded, and can be started again. */
  end(): void {
    this.#reason = new RestoreEnded('the restore was interrupted')
    this.#retrier.setDeadline(0)
    this.#round?.end(this.#reason)
  }

  #findUnresumable(
    backup: PointInTimeBackupView,
    begun: readonly TopicToRestore[],
  ): Promise<readonly RestoreFailure[]> {
    const throwIfEnded = (): void => {
      if (this.#reason !== undefined) throw this.#reason
    }
    return findUnresumableTopics({ ...this.#options, backup, persist: this.#retrier.persist, throwIfEnded }, begun)
  }

  /** Prepares the topics that an earlier run began, and returns those that can be continued. */
  async #resume({ backup, begun, configChanges }: RestorePlan): Promise<readonly TopicToRestore[]> {
    for (const failure of await this.#findUnresumable(backup, begun)) this.#failures.push(failure)
    const changed = withoutFailed(begun, this.#failures).filter(({ name }) => configChanges.has(name))
    await forEachPipelined(changed, ({ name }) =>
      alterConfig(this.#options.cluster, { type: 'topic', name }, configChanges.get(name)!).catch((error: unknown) => {
        if (!isPerItemRestoreError(error)) throw error
        this.#failures.push({ what: `topic ${name}`, error })
      }),
    )
    return withoutFailed(begun, this.#failures)
  }

  async #fill(
    topics: readonly TopicToRestore[],
    { backup, begun, level }: RestorePlan,
    positions: GroupOffsetsRestorer,
  ): Promise<void> {
    const { cluster, store, memoryBytes = MEMORY_BYTES } = this.#options
    const round = new TopicSetRestorer({
      cluster,
      store,
      memoryBytes,
      positions,
      level,
      persist: this.#retrier.persist,
      onBytes: (bytes) => {
        this.#bytes += bytes
        if (bytes > 0) this.#delay = undefined
      },
      onFailure: (failure) => void this.#failures.push(failure),
      onDelay: (reason) => void (this.#delay = reason),
      onTopic: (aborted) => {
        this.#topicsDone += 1
        for (const one of aborted) this.#aborted.push(one)
      },
    })
    this.#round = round
    if (this.#reason !== undefined) round.end(this.#reason)
    await round.run(topics, new Set(begun), backup)
  }
}

function withoutFailed(topics: readonly TopicToRestore[], failures: readonly RestoreFailure[]): TopicToRestore[] {
  const failed = new Set(failures.map(({ what }) => what))
  return topics.filter(({ name }) => !failed.has(`topic ${name}`))
}
