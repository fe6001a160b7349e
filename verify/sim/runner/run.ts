// Runs one seed: a node and its clients in one simulated world, faults while they work, a healing, and then the checks. The
// seed decides everything: the same seed gives the same trace.

import { createTopic } from '../../../src/client/admin/topics.ts'
import { Simulation } from '../../../src/env/sim/simulation.ts'
import { checkHistory } from '../../../src/chaos/history/check.ts'
import type { History, HistoryOperation } from '../../../src/chaos/history/history.ts'
import { existenceOf, runAdmin, write } from '../features/replication/clients/admin.ts'
import { runAger } from '../features/replication/clients/tiered-topics.ts'
import { tieredConfigs } from '../cluster/bucket.ts'
import { loadProducts, type Build } from '../cluster/builds.ts'
import { runChurner } from '../features/replication/clients/recreated-topics.ts'
import { runKeeper } from '../features/replication/clients/compacted-topic.ts'
import { runMember, runReader } from '../features/replication/clients/consumers.ts'
import { endClients, readEverything, requireProgress } from '../features/replication/checks/final-read.ts'
import { loseTwoDisks } from '../features/replication/disk-loss.ts'
import { makePlan, type Mode } from '../cluster/plan.ts'
import { textOf, type Problem } from '../world/problems.ts'
import { runProducer } from '../features/replication/clients/producers.ts'
import { runResender } from '../features/replication/clients/late-retries.ts'
import { buildRig } from '../cluster/main-cluster.ts'
import { compareBytes, requireSettled } from '../features/replication/checks/convergence.ts'
import { runSessionWatcher } from '../features/replication/clients/fetch-session.ts'
import { runStayer } from '../features/replication/clients/pinned-client.ts'
import type { SeedOptions, SeedResult } from './summary.ts'
import { requireTidy, watchTiers } from '../invariants/tiered-storage.ts'
import { requireLatestLevel, upgradeAll } from '../faults/upgrades.ts'
import { watchUnknownFrames } from '../invariants/unknown-frames.ts'
import { pause, TOPIC, World, type Client } from '../features/replication/workload.ts'

export interface ClusterSeedResult extends Omit<SeedResult, 'faults' | 'story'> {
  readonly faults: readonly string[]
  /** What each node began as, where there were two builds. */
  readonly builds: readonly Build[] | undefined
  readonly events: number
  readonly history: History
}

const SETUP_MS_MAX = 20_000
/** A node that stops writes everything back, and some disks take a hundred times as long to sync. */
const STOP_MS_MAX = 60_000

export async function runSeed(options: SeedOptions & { readonly mode: Mode }): Promise<ClusterSeedResult> {
  const { seed, mode, log } = options
  const simulation = new Simulation(seed, log === undefined ? {} : { log })
  const wanted = {
    nodes: options.nodes,
    builds: options.bug === undefined ? options.builds : (options.bug.builds ?? 'one'),
  } as const
  const plan = makePlan(simulation.chance.split('plan'), mode, wanted, options.bug?.needs)
  const products = await loadProducts(plan.release)
  const world = new World(simulation, plan)
  const bugChance = simulation.chance.split('bug')
  const withBug = options.bug?.wrap?.(bugChance, simulation) ?? ((env) => env)
  const takeOut = options.bug?.plant?.(bugChance)
  const report = (problem: Problem): void => world.report(problem)
  const wrap: typeof withBug = (env, nodeId) =>
    watchUnknownFrames(withBug(env, nodeId), (text) => report({ name: 'node-failed', where: `node ${nodeId}`, text }))
  const { invariants } = world
  const { nodes, faults, tiers, wayBack, leaders } = buildRig({
    simulation,
    plan,
    products,
    wrap,
    invariants,
    report,
    clients: () => world.running(),
    crashClient: (role) => world.crashClient(role),
  })
  const planned = plan.faults.filter(({ index }) => options.without?.has(index) !== true)
  try {
    for (const node of nodes) node.watch()
    await setUp(world)
    spawnClients(world)
    watchTiers(world, nodes, tiers)
    faults.schedule(planned, plan.victim)
    await simulation.run({ untilMs: simulation.nowMs + plan.durationMs })
    faults.heal()
    if (plan.builds !== undefined) await upgradeAll({ simulation, nodes, leaders })
    await requireProgress(world, nodes)
    await endClients(world)
    if (plan.nodes > 1) await requireSettled({ world, nodes, invariants })
    if (plan.builds !== undefined) await requireLatestLevel({ world, nodes })
    wayBack.check(report)
    if (tiers !== undefined) await requireTidy(world, tiers)
    if (plan.lastLoss) await loseTwoDisks({ world, nodes, invariants })
    else if (plan.lastCut) for (const node of nodes) node.powerCut()
    else if (plan.lastStop) {
      const stopped = Promise.all(nodes.map((node) => node.stop()))
      await simulation.settle(stopped, { withinMs: STOP_MS_MAX })
    }
    await readEverything(world)
    if (plan.nodes > 1) {
      await requireSettled({ world, nodes, invariants })
      await compareBytes({ world, nodes, invariants })
    }
  } catch (error) {
    world.report({ name: 'node-failed', where: 'the simulation', text: textOf(error) })
  }
  takeOut?.()
  const history = world.recorder.history()
  // The history is part of the trace: two runs that differ in what a client saw are not the same.
  simulation.trace(JSON.stringify(history))
  const anomalies = checkHistory(history)
  return {
    seed,
    problems: [...world.problems, ...anomalies],
    traceHash: simulation.traceHash,
    operations: history.length,
    acknowledged: countAcknowledged(history),
    faults: faults.struck,
    planned,
    builds: plan.builds,
    starts: nodes.reduce((sum, { starts }) => sum + starts, 0),
    virtualMs: simulation.nowMs,
    events: simulation.events,
    history,
  }
}

async function setUp(world: World): Promise<void> {
  let ready = false
  world.spawn('setup', async (client) => {
    await createLasting(client)
    ready = true
  })
  const { simulation, plan } = world
  await simulation.run({ until: () => ready, untilMs: simulation.nowMs + SETUP_MS_MAX })
  if (!ready) throw new Error(`topic ${TOPIC} was not created in ${SETUP_MS_MAX} ms`)
  world.partitions = plan.partitions
}

async function createLasting(client: Client): Promise<void> {
  const { world, cluster, name } = client
  const { partitions, nodes } = world.plan
  const replicationFactor = Math.min(3, nodes)
  const configs = {
    'retention.ms': '-1',
    'retention.bytes': '-1',
    ...(world.tiering?.lasts === true ? tieredConfigs(client.chance) : {}),
  }
  for (;;) {
    let topicId = ''
    const call = async () => {
      const created = await createTopic(cluster, { name: TOPIC, partitions, replicationFactor, configs })
      topicId = created.topicId
      world.served.topic(TOPIC, topicId)
    }
    const outcome = await write(client, existenceOf(TOPIC), 'there', call)
    if (outcome === 'ok') {
      const common = { kind: 'write', retried: false, outcome: 'ok' } as const
      const count = String(partitions)
      world.recorder.note(name, { ...common, register: `partitions of ${TOPIC}`, value: count })
      world.recorder.note(name, { ...common, register: `id of ${TOPIC}`, value: topicId })
      return
    }
    await pause(client, 50)
  }
}

function spawnClients(world: World): void {
  const { plan } = world
  plan.producers.forEach((producer, i) => {
    world.spawn(`producer-${i + 1}`, (client) => runProducer(client, producer))
  })
  for (let i = 1; i <= plan.readers; i++) world.spawn(`reader-${i}`, runReader)
  for (let i = 1; i <= plan.members; i++) world.spawn(`member-${i}`, runMember)
  world.spawn('admin', runAdmin)
  world.spawn('churner', runChurner)
  world.spawn('resender', runResender)
  world.spawn('keeper', runKeeper)
  world.spawn('session-watcher', runSessionWatcher)
  if (world.tiering !== undefined) world.spawn('ager', runAger)
  for (let id = 1; plan.nodes > 1 && id <= plan.nodes; id++) {
    world.spawn(`stayer-${id}`, (client) => runStayer(client, id))
  }
}

function countAcknowledged(history: History): number {
  const acknowledged = (op: HistoryOperation): number =>
    op.kind === 'produce' ? op.records.filter(({ outcome }) => outcome === 'ok').length : 0
  return history.reduce((sum, op) => sum + acknowledged(op), 0)
}
