// One streams group (KIP-1071) whose threads come and go, pause and crash, while its source topic grows and its number
// of standbys changes. In half of the seeds it begins as an empty classic group with an offset, as after a restore.

import { describeConfig } from '#clients/client/admin/configs.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { offsetFetch } from '#foundation/protocol/messages/offset-fetch.ts'
import { addPartitionsLater, GROUP_RESOURCE_TYPE, setConfigs } from '../../client/admin.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { groupTimeoutConfigs, SESSION_MS } from '../../client/group-timers.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { checkFetchedOffset } from '../consumers/ownership.ts'
import { STREAMS_BUGS } from './bugs.ts'
import { checkExclusiveHoldings, isCompleteAssignment } from './holdings.ts'
import { delayMetadataOfNewCoordinators } from './stale-metadata.ts'
import { type StreamsHistory, StreamThread, type ThreadIdentity } from './thread.ts'
import { GROUP, INTERNAL_CONFIGS, PROBE, SOURCE, STATEFUL_TASKS } from './topology.ts'

/** The process of each thread. Three processes leave room for two standbys. */
const PROCESS_IDS = ['process-a', 'process-a', 'process-b', 'process-b', 'process-c']
const FIRST_PARTITIONS = 2

const firstStandbysOf = (seed: number): number => [1, 1, 2, 0][seed % 4]!

export const streams: Feature = {
  name: 'streams',
  bugs: STREAMS_BUGS,
  moments: ['reconcile', 'reconcile', 'reconcile done', 'reconcile done', 'heartbeat', 'leave'],
  counters: [
    'active tasks',
    'standby tasks',
    'tasks changed to active',
    'tasks changed to standby',
    'fenced threads',
    'static leaves',
    'lost assignments',
    'slow task revocations',
    'old commits of kept tasks',
    'old commits of revoked tasks',
    'grown topics',
    'changed standby counts',
    'coordinators with stale metadata',
  ],
  configs: ({ seed }) => ({
    ...groupTimeoutConfigs('streams', seed),
    'group.streams.initial.rebalance.delay.ms': seed % 5 < 2 ? '200' : '0',
    'group.streams.num.standby.replicas': String(firstStandbysOf(seed)),
  }),
  create: (world) => new StreamsWorkload(world),
}

class StreamsWorkload implements FeatureHooks {
  readonly topics = [
    { name: SOURCE, partitions: FIRST_PARTITIONS },
    { name: PROBE, partitions: 2 },
  ]
  readonly #world: World
  readonly #chance: Prng
  readonly #history: StreamsHistory = { holdings: [], commits: [] }
  readonly #threads = new Map<ThreadIdentity, StreamThread>()
  readonly #expected: { sourcePartitions: number; standbys: number }
  readonly #operators: Promise<void>[] = []
  /** True once the final check has finished, which tells the threads to leave. */
  #isChecked = false

  constructor(world: World) {
    this.#world = world
    this.#chance = world.simulation.chance.split('streams')
    this.#expected = { sourcePartitions: FIRST_PARTITIONS, standbys: firstStandbysOf(world.spec.seed) }
    if (world.spec.seed % 3 !== 0) delayMetadataOfNewCoordinators(world)
  }

  async setUp(): Promise<void> {
    if (this.#chance.chance(0.5)) await this.#world.spawn('importer', (client) => this.#createClassicGroup(client))
  }

  start(): void {
    for (const [slot, processId] of PROCESS_IDS.entries()) {
      this.#keepRunning({ processId, instanceId: this.#chance.chance(0.3) ? `instance-${slot}` : null })
    }
    const growSource = async (client: Client): Promise<void> => {
      this.#expected.sourcePartitions += 2
      await addPartitionsLater(client, SOURCE, this.#expected.sourcePartitions)
    }
    const changeStandbys = async (client: Client): Promise<void> => {
      this.#expected.standbys = (this.#expected.standbys + client.chance.pick([1, 2])) % 3
      await client.sleep(client.chance.between(500, 4_500))
      const configs = { 'streams.num.standby.replicas': String(this.#expected.standbys) }
      await setConfigs(client, GROUP_RESOURCE_TYPE, GROUP, configs)
      client.world.count('changed standby counts')
    }
    for (const change of [growSource, changeStandbys]) {
      if (this.#chance.chance(0.5)) this.#operators.push(this.#world.spawn('operator', change))
    }
  }

  async check(): Promise<void> {
    const world = this.#world
    const healedMs = world.nowMs
    const converged = Promise.all(this.#operators).then(() => world.until(() => this.#isConverged(healedMs)))
    const isConverged = await world.stage(converged, () => {
      const threads = [...this.#threads.values()].map(({ client, tasksText }) => `${client.name} [${tasksText}]`)
      return { name: 'not-converged', where: GROUP, text: `${JSON.stringify(this.#expected)}: ${threads.join(', ')}` }
    })
    for (const problem of checkExclusiveHoldings(this.#history.holdings)) world.report(problem)
    if (!isConverged) return
    const audited = world.spawn('auditor', async (client) => {
      await this.#checkOffsets(client)
      await this.#checkInternalTopics(client)
    })
    await world.stage(audited, 'the offsets and internal topics')
    this.#isChecked = true
  }

  #isConverged(sinceMs: number): boolean {
    const threads = [...this.#threads.values()]
    const holdings = threads.flatMap((thread) => thread.holdings)
    const loads = threads.map((thread) => thread.holdings.filter(({ role }) => role === 'active').length)
    return (
      threads.length === PROCESS_IDS.length &&
      threads.every(({ settledMs }) => settledMs > sinceMs) &&
      holdings.every(({ provenMs }) => provenMs > sinceMs) &&
      isCompleteAssignment(holdings, this.#expected) &&
      Math.max(...loads) - Math.min(...loads) <= 1
    )
  }

  /** Starts a thread, and replaces it whenever it exits. */
  #keepRunning(identity: ThreadIdentity): void {
    const world = this.#world
    const replace = (): void => {
      this.#threads.delete(identity)
      if (world.problems.length === 0 && !this.#isChecked) this.#keepRunning(identity)
    }
    const main = async (client: Client): Promise<void> => {
      const thread = new StreamThread(client, this.#history, identity)
      this.#threads.set(identity, thread)
      await client.sleep(client.chance.between(0, client.chance.pick([150, 900])))
      while (!this.#isChecked && !client.misbehaves(0.03)) {
        await thread.step()
        if (client.misbehaves(0.005)) world.crash(client.name)
        if (!client.misbehaves(0.02)) continue
        client.note('pauses')
        // The next commit races with the session's expiry, or follows it.
        await client.sleep(SESSION_MS + client.chance.pick([client.chance.between(-120, 20), 600]))
        await thread.commit()
      }
      client.note('leaves')
      await thread.leave()
    }
    void world.spawn(identity.processId, main, replace).then(replace)
  }

  /** Commits to a partition that no thread commits to, so that the offset must last until the end. */
  async #createClassicGroup(client: Client): Promise<void> {
    const sentMs = this.#world.nowMs
    const partitions = [{ partitionIndex: 1, committedOffset: 0, committedMetadata: '' }]
    await client.insist(offsetCommit, {
      to: { group: GROUP },
      version: 8,
      body: { groupId: GROUP, memberId: '', generationIdOrMemberEpoch: -1, topics: [{ name: PROBE, partitions }] },
      errorOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    })
    this.#history.commits.push({ topic: PROBE, partition: 1, offset: 0, sentMs, confirmedMs: this.#world.nowMs })
  }

  async #checkOffsets(client: Client): Promise<void> {
    for (const [name, earlier] of Map.groupBy(this.#history.commits, ({ topic }) => topic)) {
      const sentMs = this.#world.nowMs
      const partitionIndexes = [...new Set(earlier.map(({ partition }) => partition))]
      const { topics } = await client.insist(offsetFetch, {
        to: { group: GROUP },
        version: 7,
        body: { groupId: GROUP, topics: [{ name, partitionIndexes }] },
        errorOf: (response) => response.errorCode || response.topics[0]!.partitions[0]!.errorCode,
      })
      const commits = this.#history.commits.filter(({ topic }) => topic === name)
      for (const { partitionIndex: partition, committedOffset: offset } of topics[0]!.partitions) {
        for (const problem of checkFetchedOffset(commits, { partition, offset, sentMs })) this.#world.report(problem)
      }
    }
  }

  async #checkInternalTopics(client: Client): Promise<void> {
    const { cluster } = client
    for (const [name, { key, value }] of Object.entries(INTERNAL_CONFIGS)) {
      const describe = () => cluster.refresh([name]).then(() => describeConfig(cluster, { type: 'topic', name }))
      let configs = await ignoreTransientError(describe())
      while (configs === undefined || cluster.topic(name) === undefined) {
        await client.backOff()
        configs = await ignoreTransientError(describe())
      }
      const partitions = cluster.topic(name)!.partitions.length
      const actual = configs.find((config) => config.name === key)?.value
      if (partitions === STATEFUL_TASKS && actual === value) continue
      const text = `${partitions} partitions, ${key}=${actual}`
      this.#world.report({ name: 'wrong-internal-topic', where: name, text })
    }
  }
}
