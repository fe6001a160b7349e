// Scheduled delivery: clients schedule, replace and cancel a few ids, also in transactions and at the moment of their delivery, while
// the schedule topic is compacted and clocks jump.

import { SCHEDULE_PAUSED_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import { scheduleConfigs } from '#node/server/testing/schedules.ts'
import { setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { CommittedLogs } from '../../cluster/committed-logs.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { SCHEDULE_BUGS } from './bugs.ts'
import { checkOnceHistory } from './check-once.ts'
import { checkScheduleHistory } from './check.ts'
import { DELAY_MS_MAX, ScheduleClients, SCHEDULES, TARGET } from './clients.ts'

const TARGET_PARTITIONS = 2
/** How far the clocks that count as correct are off. */
const SOUND_SKEW_MS_MAX = 40

export const schedules: Feature = {
  name: 'schedules',
  bugs: SCHEDULE_BUGS,
  runsBesideRelease: true,
  moments: ['due', 'due', 'due', 'schedule done'],
  counters: [
    'schedules delivered',
    'duplicate copies',
    'schedules superseded in time',
    'schedules replaced during delivery',
    'aborted schedules',
    'compacted schedule records',
  ],
  create: (world) => new ScheduleWorkload(world),
}

class ScheduleWorkload implements FeatureHooks {
  readonly topics: readonly FeatureTopic[]
  readonly checksQuiet?: true
  readonly #world: World
  readonly #logs: CommittedLogs
  readonly #clients: ScheduleClients
  #stopped: Promise<unknown> = Promise.resolve()
  #skewMsMax = 0

  constructor(world: World) {
    const chance = world.simulation.chance.split('schedules')
    const compaction = {
      'segment.ms': '300',
      'min.cleanable.dirty.ratio': '0.01',
      // A link or a backup that misses a tombstone has a different log, which their checks report.
      'delete.retention.ms': String(world.spec.needs.isScheduleProfile === true ? chance.pick([0, 300]) : 3_600_000),
    }
    const scheduled = { name: SCHEDULES.topic, partitions: 1, configs: { ...scheduleConfigs(TARGET), ...compaction } }
    const tiered = world.plan.tiering === undefined ? {} : tieredConfigs(chance)
    const target = { name: TARGET, partitions: TARGET_PARTITIONS, configs: { 'retention.ms': '-1', ...tiered } }
    this.topics = [target, scheduled].map((topic) => ({ ...topic, isScheduled: true }))
    // The wait for a quiet cluster costs as much as the rest of a seed, so most seeds of this feature's own profile skip it.
    if (world.spec.needs.isScheduleProfile === true && world.spec.seed % 5 !== 0) this.checksQuiet = true
    this.#world = world
    this.#logs = world.recordCommittedLogs()
    this.#clients = new ScheduleClients(world)
  }

  start(): void {
    this.#stopped = this.#clients.run()
  }

  disturb(): Promise<unknown> {
    const world = this.#world
    const { isScheduleProfile, staleLeader, losesResponses } = world.spec.needs
    const mayDepose = world.plan.builds === undefined && world.plan.nodes > 1 && isScheduleProfile === true
    const deposes = mayDepose && (staleLeader ?? world.simulation.chance.split('stale leader').chance(0.15))
    const mayLose = mayDepose && world.plan.tiering !== undefined
    if (mayLose && (losesResponses ?? (!deposes && world.simulation.chance.split('lost responses').chance(0.3))))
      return world.sleep(100).then(() => world.spawn('unheard', (client) => this.#clients.loseResponses(client)))
    if (!deposes) return this.#jumpClocks()
    return world.sleep(100).then(() => world.spawn('canceller', (client) => this.#clients.deposeLeader(client)))
  }

  /** One node's clock jumps by much more than the limit, and the others' by a little. A single node's only goes back. */
  async #jumpClocks(): Promise<void> {
    const world = this.#world
    const chance = world.simulation.chance.split('clock jumps')
    if (world.spec.needs.isScheduleProfile !== true || chance.chance(0.4)) return
    const { nodes } = world.cluster
    const leader = await world.courier.locate(SCHEDULES)
    const wild = (chance.chance(0.7) ? nodes.find(({ id }) => id === leader) : undefined) ?? chance.pick(nodes)
    this.#skewMsMax = SOUND_SKEW_MS_MAX
    for (let jump = 0; jump < 4; jump++) {
      await world.sleep(chance.between(100, world.plan.durationMs / 4))
      for (const { host } of nodes) host.skewMs = chance.between(-SOUND_SKEW_MS_MAX, SOUND_SKEW_MS_MAX)
      const sign = nodes.length === 1 ? -1 : chance.pick([1, 1, -1])
      wild.host.skewMs = sign * chance.pick([0, 7000, 600_000])
      world.note(`fault: the clock of node ${wild.id} is off by ${wild.host.skewMs} ms`)
      world.count('clock jumps')
      world.featureFaults += 1
    }
  }

  heal(): Promise<unknown> {
    if (this.#skewMsMax > 0) for (const { host } of this.#world.cluster.nodes) host.skewMs = 0
    return Promise.resolve()
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(this.#stopped, 'the scheduling clients'))) return
    const check = (): Promise<boolean> =>
      world.stage(
        world.spawn('schedule-checker', (client) => this.#check(client)),
        () => ({ name: 'job-stuck', where: SCHEDULES.topic, text: 'due schedules are still pending' }),
      )
    if (!(await check()) || world.spec.needs.isScheduleProfile !== true || !world.plan.lastCut) return
    // Cut the power, so that each replica builds its index from the compacted log.
    for (const node of world.cluster.nodes) node.powerCut(20)
    await check()
  }

  async #check(client: Client): Promise<void> {
    const world = this.#world
    await world.until(() => world.cluster.isServing && world.heldBack === 0)
    const listed = await this.#whenDrained(client)
    const history = {
      schedules: this.#logs.of(SCHEDULES),
      targets: Array.from({ length: TARGET_PARTITIONS }, (_, partition) => this.#logs.of({ topic: TARGET, partition })),
      listed,
      skewMsMax: this.#skewMsMax,
      count: (name: string) => world.count(name),
    }
    const problems = [...checkScheduleHistory(history), ...checkOnceHistory(history, this.#clients.deduplicated)]
    for (const problem of problems) world.report(problem)
    // A promotion needs that.
    if (world.spec.needs.isScheduleProfile !== true)
      await setConfigs(client, TOPIC_RESOURCE_TYPE, SCHEDULES.topic, { [SCHEDULE_PAUSED_CONFIG]: 'true' })
    const log = new PartitionBatchArchive(SCHEDULES)
    await log.catchUp(client)
    world.count('compacted schedule records', log.nextOffset - log.batches.flatMap(({ entries }) => entries).length)
  }

  /** Resolves to the offsets of the pending schedules, once only those of the far future are left. */
  async #whenDrained(client: Client): Promise<number[]> {
    for (;;) {
      const list = await ignoreTransientError(listSchedules(client.cluster, SCHEDULES.topic, { limit: 1000 }))
      const { oldestDueMs = 0, heldBackFrom } = list?.partitions[0] ?? {}
      const isDrained = heldBackFrom === null && (oldestDueMs ?? Infinity) > client.env.clock.nowMs() + DELAY_MS_MAX
      if (list !== undefined && isDrained) return list.schedules.map(({ offset }) => offset)
      await client.sleep(200)
    }
  }
}
