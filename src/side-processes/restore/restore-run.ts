// Restores a backup into a running cluster, through the Kafka protocol. Records keep their offsets, so the groups'
// committed offsets stay valid.
//
// `plan` checks the restore without changing anything. `run` creates the topics with `chronik.restoring`, which keeps
// producers and groups out, and restores the cluster's settings. It then fills the topics in rounds, smallest first,
// and opens each once it has its records and group offsets. All topics use the same cut, and later transactions are
// aborted (law R13 in docs/laws.md).
//
// A restore keeps no local state. A new run resumes from the topics' configs and log end offsets. In a plan, `missing`
// topics are still to be created, `begun` ones were partly restored by an earlier run, and `complete` ones are already
// open.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { StoreRetrier } from '#side-processes/backup/store-retrier.ts'
import { assert } from '#foundation/base/assert.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { Env } from '#foundation/env/env.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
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
import { restoreDeadLetterRoutes } from './dead-letter-routes.ts'
import { chooseGroupConfigs, restoreGroupConfigs } from './group-configs.ts'
import { GroupOffsetsRestorer } from './group-offsets.ts'
import { deleteRestoredFromConfig, createRestoreTopics } from './target-topics.ts'
import { forEachPipelined } from './pipelined.ts'
import { findTopicsWithMissingObjects } from './preflight.ts'
import { isPerItemRestoreError, type RestoreFailure, TopicNotRestored } from './restore-failures.ts'
import { planRestore, type RestorePlan, type RestorePlanOptions } from './restore-plan.ts'
import { finishRestoredSchedules, type SuggestCommand } from './restored-schedules.ts'
import { findUnresumableTopics } from './resumed-records.ts'
import { checkSchemaIds, SCHEMA_CONFLICT_ADVICE } from './schema-conflicts.ts'
import type { SpacePlanOptions } from './space-plan.ts'
import { splitIntoRestoreRounds } from './topic-rounds.ts'

export interface RestoreOptions extends RestoreTopicSelection, Pick<SpacePlanOptions, 'compaction'> {
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>
  readonly cluster: Cluster
  readonly store: ObjectStore
  readonly backup: PointInTimeBackupView
  /** Decrypts the backup's user credentials. Undefined if no key was given. */
  readonly sealer: SecretSealer | undefined
  readonly memoryBytes?: number
  /**
   * True for a trial restore, whose topics are then compared with the backup. It must not append delayed records
   * (schedules) again. It makes the `TRIAL_CHOICES`.
   */
  readonly isDrill?: boolean
  readonly suggest?: SuggestCommand
}

const MEMORY_BYTES = 128 * 1024 * 1024
/** The choices of a restore whose result no application uses. */
export const TRIAL_CHOICES: Partial<RestoreTopicSelection> = {
  expired: 'delete',
  allowsStale: true,
  withoutCredentials: true,
  keepsPassword: true,
  skipsAclCheck: true,
  skipsTombstoneCheck: true,
}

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
  /** Groups whose offsets the cluster refused, and `skipsExisting` left out. */
  readonly skippedGroups: readonly string[]
  readonly leftOut: readonly string[]
  /** What the operator must know about the restored schedule topics. */
  readonly schedules: readonly string[]
}

export interface RestoreProgress {
  readonly topics: number
  readonly topicsDone: number
  readonly bytes: number
  /** The bytes of the backup that the plan has read. */
  readonly scannedBytes: number
  /** Why the cluster refused a write, if it has accepted none since: a full disk, for example. */
  readonly delay: string | undefined
  /** The transactions aborted in the topics that are complete so far. */
  readonly aborted: readonly TransactionAbortedByRestore[]
}

export class RestoreRun {
  readonly #options: RestoreOptions
  /** Its `persist` retries a request to the object store until it succeeds, fails permanently, or `end` is called. */
  readonly #retrier: StoreRetrier
  readonly #aborted: TransactionAbortedByRestore[] = []
  readonly #failures: RestoreFailure[] = []
  #round: TopicSetRestorer | undefined
  #reason: RestoreEnded | undefined
  #topicsDone = 0
  #topics = 0
  #bytes = 0
  #scannedBytes = 0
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
      scannedBytes: this.#scannedBytes,
      delay: this.#delay,
      aborted: this.#aborted,
    }
  }

  /** Changes nothing. Throws RestoreRefused, WrongKey, ObjectStoreError, KafkaError, RequestError. */
  plan(): Promise<RestorePlan> {
    return planRestore(this.#planOptions)
  }

  get #planOptions(): RestorePlanOptions {
    const onScanned = (bytes: number): void => {
      this.#scannedBytes += bytes
      if (this.#reason !== undefined) throw this.#reason
    }
    const choices = this.#options.isDrill === true ? TRIAL_CHOICES : {}
    return { memoryBytes: MEMORY_BYTES, ...choices, ...this.#options, persist: this.#retrier.persist, onScanned }
  }

  /**
   * For a dry run: the topics that `run` would fail, as far as that is known without reading all records. Throws as
   * `plan` does.
   */
  async expectedFailures(plan: RestorePlan): Promise<readonly RestoreFailure[]> {
    const { backup, begun, missing, space } = plan
    const { store } = this.#options
    const lacking = await findTopicsWithMissingObjects(
      store,
      backup,
      withoutFailed([...begun, ...missing], space.failures),
    )
    const known = [...space.failures, ...lacking]
    return [...known, ...(await this.#findUnresumable(plan, withoutFailed(begun, known)))]
  }

  /**
   * Carries out the plan. After a failure or `end`, the restore can be run again. Throws as `plan` does, and
   * RestoreIncomplete.
   */
  async run(plan: RestorePlan): Promise<RestoredCluster> {
    const { cluster, topics: names, skipsExisting = false } = this.#options
    const { backup, metadata, begun, complete } = plan
    for (const failure of plan.space.failures) this.#failures.push(failure)
    const missing = withoutFailed(plan.missing, this.#failures)
    this.#topics = begun.length + missing.length
    const configs = names === undefined ? await restoreConfigs(cluster, metadata, plan) : undefined
    if (this.#topics > 0) await reserveOldProducerIds(cluster, metadata)
    // The cluster-wide configs that were just restored may have changed the defaults.
    const effective =
      (configs?.configs ?? 0) === 0
        ? plan.effective
        : await EffectiveConfigs.read(cluster, backup.topicDefaults, metadata)
    await this.#create(
      // Pinned configs are overrides that keep the old cluster's defaults.
      missing.map((topic) => withConfigs(topic, effective.pinned(topic))),
      plan,
    )
    // Restore group configs after the topics, which they may name, and before clients can authenticate and join the
    // groups.
    const groupsLeftOut: string[] = []
    const chosenConfigs = await chooseGroupConfigs(this.#options, plan, [...begun, ...missing, ...complete])
    const notes = { leftOut: groupsLeftOut, failures: this.#failures }
    const groupConfigs = await restoreGroupConfigs(cluster, chosenConfigs, notes)
    const settings =
      configs === undefined ? undefined : await restoreSecuritySettings(cluster, plan, configs, this.#failures)
    const topics = [...(await this.#resume(plan)), ...withoutFailed(missing, this.#failures)]
    this.#topics = topics.length
    // A route is a share group's config that names its dead-letter topic.
    groupsLeftOut.push(
      ...(await restoreDeadLetterRoutes(this.#options, plan, [...topics, ...complete], names === undefined)),
    )
    const positions = await GroupOffsetsRestorer.of(backup, cluster, topics, skipsExisting)
    for (const round of splitIntoRestoreRounds(topics, plan.bytes)) await this.#fill(round, plan, positions)
    const done = withoutFailed(topics, this.#failures)
    const { refused } = positions
    const { isDrill, suggest } = this.#options
    const schedules =
      isDrill === true ? undefined : await finishRestoredSchedules(cluster, plan, [...done, ...complete], suggest)
    this.#failures.push(...(schedules?.failures ?? []))
    const restored = {
      topics: done.length,
      partitions: done.reduce((sum, result) => sum + result.partitions, 0),
      bytes: this.#bytes,
      groups: positions.restored,
      groupConfigs,
      aborted: this.#aborted,
      settings,
      schedules: schedules?.notes ?? [],
      skippedGroups: [...refused.keys()].sort(),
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

  /** A running client may have created a topic, or the registry, since the plan was made. */
  async #create(topics: readonly TopicToRestore[], plan: RestorePlan): Promise<void> {
    const refusals = await createRestoreTopics(this.#options.cluster, topics)
    for (const { topic, error } of refusals) {
      const isTaken = error.error === 'TOPIC_ALREADY_EXISTS'
      const taken = new TopicNotRestored('a client has just created it; the next run lists your choices')
      this.#failures.push({ what: `topic ${topic.name}`, error: isTaken ? taken : error })
    }
    if (!refusals.some(({ topic }) => topic.name === SCHEMAS_TOPIC)) return
    const left = withoutFailed([...plan.begun, ...topics], this.#failures)
    for (const [name, why] of (await checkSchemaIds(this.#planOptions, plan, left)).conflicts) {
      this.#failures.push({ what: `topic ${name}`, error: new TopicNotRestored(`${why}; ${SCHEMA_CONFLICT_ADVICE}`) })
    }
  }

  #findUnresumable(
    { backup, space: { compactions } }: RestorePlan,
    begun: readonly TopicToRestore[],
  ): Promise<readonly RestoreFailure[]> {
    const throwIfEnded = (): void => {
      if (this.#reason !== undefined) throw this.#reason
    }
    return findUnresumableTopics(
      { ...this.#options, backup, compactions, persist: this.#retrier.persist, throwIfEnded },
      begun,
    )
  }

  /** Prepares the topics that an earlier run began, and returns those that can be continued. */
  async #resume(plan: RestorePlan): Promise<readonly TopicToRestore[]> {
    const { configChanges } = plan
    const begun = withoutFailed(plan.begun, this.#failures)
    for (const failure of await this.#findUnresumable(plan, begun)) this.#failures.push(failure)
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
    { backup, begun, space, transactions }: RestorePlan,
    positions: GroupOffsetsRestorer,
  ): Promise<void> {
    const { cluster, store, memoryBytes = MEMORY_BYTES } = this.#options
    assert(backup.cut === (transactions.cut ?? this.#options.backup.cut), 'law R13: one cut serves all topics')
    const round = new TopicSetRestorer({
      cluster,
      store,
      memoryBytes,
      positions,
      compactions: space.compactions,
      persist: this.#retrier.persist,
      onBytes: (bytes) => {
        this.#bytes += bytes
        if (bytes > 0) this.#delay = undefined
      },
      onFailure: (failure) => void this.#failures.push(failure),
      onDelay: (reason) => void (this.#delay = reason),
      onTopic: (aborted) => {
        this.#topicsDone += 1
        for (const transaction of aborted) this.#aborted.push(transaction)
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
