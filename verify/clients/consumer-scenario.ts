// A scenario in which consumer groups of four clients follow one topic, while nodes are killed and paused and leaderships move.
// Each round is one fault.

import { DeliveryOrder } from '../../harness/load/delivery-order.ts'
import { Group } from '../../harness/load/group.ts'
import { waitFor } from '../../harness/wait.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { everythingAcknowledged } from '#commands/chaos/expectations.ts'
import type { ScenarioContext } from '#commands/chaos/scenario-context.ts'
import type { Scenario } from '#commands/chaos/scenario.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { finishLoad } from '../cluster/checks.ts'
import { clusterCommand, CURRENT_EXECUTABLE } from '../cluster/restarting.ts'
import { franzGoMember } from './franz-go.ts'
import { moveLeader, NO_DEMOTION } from './move-leader.ts'

export const CONSUMERS = [
  { group: 'librdkafka-poll', client: 'librdkafka-newest', flags: ['--poll'] },
  { group: 'librdkafka-consume', client: 'librdkafka-newest', flags: [] },
  { group: 'java', client: 'java', flags: [] },
  { group: 'franz-go', client: [franzGoMember.path], flags: [] },
] as const

const MEMBERS = 2
/** Low enough that a Fetch usually waits for records. */
const RECORDS_PER_SECOND = 30
/** How far the applications stay behind, so that their clients hold prefetched records when a fault strikes. */
const LAG_MS = 2_000
/** Longer than the clients' session and request timeouts. */
const CATCH_UP_MS_MAX = 120_000

interface CheckedGroup {
  readonly name: string
  readonly group: Group
  readonly order: DeliveryOrder
}

type Fault = (stage: ScenarioContext) => Promise<void>

/** The faults take turns. The drain leaves a node that only follows, and the node that leads the most also follows others. */
const FAULTS: readonly (readonly [name: string, inject: Fault])[] = [
  ['leader killed', (stage) => interrupt(stage, 'kill', stage.busiest())],
  ['leaders moved twice', moveLeadersTwice],
  ['leader paused', (stage) => interrupt(stage, 'pause', stage.busiest())],
  ['follower killed', (stage) => whileDrained(stage, (node) => interrupt(stage, 'kill', node))],
  ['follower paused', (stage) => whileDrained(stage, (node) => interrupt(stage, 'pause', node))],
]

export const consumersUnderFaults: Scenario = {
  name: 'consumers',
  what: 'Kills and pauses nodes, and moves leaders, under consumer groups of librdkafka, Java and franz-go.',
  stepwise: true,
  ownRounds: true,
  roundMs: 6_000,
  prepare(processes) {
    for (const id of processes.ids) processes.configure(id, NO_DEMOTION)
  },
  async run(stage) {
    const groups = CONSUMERS.map((consumer) => startGroup(stage, consumer))
    try {
      await Promise.all(groups.map(({ group }) => group.shared()))
      stage.driver.start(RECORDS_PER_SECOND)
      await stage.rest(LAG_MS)
      await stage.repeat(async () => {
        // Otherwise a client could sit out the faults in its reconnect backoff.
        if (stage.rounds % 2 === 0) await catchUp(stage, groups)
        const [name, inject] = FAULTS[stage.rounds % FAULTS.length]!
        await stage.quiet()
        await stage.phase(name, everythingAcknowledged, () => inject(stage))
      })
      await finishLoad(stage)
      await catchUp(stage, groups)
      await Promise.all(groups.map(({ group }) => group.finish()))
    } finally {
      for (const one of groups) summarize(stage, one)
      await Promise.all(groups.map(({ group }) => group.close()))
    }
  },
}

function startGroup(stage: ScenarioContext, { group: name, client, flags }: (typeof CONSUMERS)[number]): CheckedGroup {
  const problem = (text: string): void => {
    stage.note(text)
    stage.problem(`Fault ${stage.rounds + 1}: ${text}`)
  }
  const order = new DeliveryOrder(problem)
  const group = new Group(stage.env, stage.recorder, {
    bootstrap: stage.local.processes.bootstrap(),
    topic: stage.options.topic,
    partitions: stage.options.partitions,
    group: name,
    client,
    members: MEMBERS,
    moreArguments: ['auto', String(LAG_MS), ...flags],
    order,
    problem,
  })
  return { name, group, order }
}

/** Waits until every group has received the records that the log has now. */
async function catchUp(stage: ScenarioContext, groups: readonly CheckedGroup[]): Promise<void> {
  const wanted = stage.partitions.map((partition) => ({ topic: stage.options.topic, partition, at: 'end' as const }))
  const ends = await withClusterAt(stage.env, stage.local.processes.bootstrap(), (cluster) =>
    findOffsets(cluster, wanted, CATCH_UP_MS_MAX),
  )
  const behind = () =>
    groups.flatMap(({ name, order }) =>
      ends
        .filter(({ partition, offset }) => order.endOf(partition) < offset)
        .map(({ partition, offset }) => `${name} at ${order.endOf(partition)} of ${offset} in partition ${partition}`),
    )
  await waitFor(
    () => behind().join(', '),
    CATCH_UP_MS_MAX,
    () => behind().length === 0,
  )
}

function summarize(stage: ScenarioContext, { name, group, order }: CheckedGroup): void {
  const records = stage.partitions.reduce((sum, partition) => sum + order.endOf(partition), 0)
  stage.note(`${name}: ${records} records, ${group.shares} assignments, ${group.errors.length} errors`)
  for (const text of new Set(group.errors.map((error) => error.text))) {
    stage.problem(`An error in ${name}: ${text}`)
  }
}

/** A short interruption ends before an election, and a long one after it. */
async function interrupt(stage: ScenarioContext, how: 'kill' | 'pause', node: number): Promise<void> {
  await stage.break(how, node)
  await stage.rest(stage.chance.between(200, 3_000))
  await stage.recover()
}

async function whileDrained(stage: ScenarioContext, body: (node: number) => Promise<void>): Promise<void> {
  const node = stage.chance.pick(stage.ids)
  await clusterCommand(stage, node, CURRENT_EXECUTABLE, 'drain', String(node))
  await body(node)
  await clusterCommand(stage, node, CURRENT_EXECUTABLE, 'drain', String(node), '--undo')
}

/** The second move comes while the clients are still validating their positions after the first. */
function moveLeadersTwice(stage: ScenarioContext): Promise<void> {
  return withClusterAt(stage.env, stage.local.processes.bootstrap(), async (cluster) => {
    const moves = stage.partitions.map(async (partition) => {
      const place = { topic: stage.options.topic, partition }
      const leader = stage.monitor.leader(partition)
      const restMs = stage.chance.between(0, 700)
      for (const next of stage.shuffled().filter((id) => id !== leader)) {
        await moveLeader(cluster, place, [next, ...stage.ids.filter((id) => id !== next)])
        await stage.rest(restMs)
      }
    })
    await Promise.all(moves)
  })
}
