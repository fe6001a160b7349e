// Nodes that change their build: one by itself, or all in turn, as docs/operations/production.md has an operator do it. Each build goes
// on with what the other has written.

import type { ClusterAdmin } from '../../../src/admin/cluster-admin.ts'
import { KNOWN_LEVELS } from '../../../src/base/format-level.ts'
import type { Prng } from '../../../src/env/sim/prng.ts'
import type { Build } from '../cluster/builds.ts'
import { shuffled } from './cluster-faults.ts'
import type { FaultTargets, Strike } from './injector.ts'
import type { SimNode } from '../cluster/node.ts'
import type { World } from '../world/world.ts'

/** Only where a seed's nodes are of two builds. */
export const BUILD_FAULTS = [
  /** A node is stopped or dies, and comes back as today's build. */
  'upgrade',
  /** As the released one. */
  'downgrade',
  /** Each node in turn, the next once the one before is up and, mostly, everything is in good order. */
  'rolling-upgrade',
  /** The same back. */
  'rolling-downgrade',
] as const
export type BuildFaultName = (typeof BUILD_FAULTS)[number]

export const BUILD_STRIKES: Readonly<Record<BuildFaultName, Strike>> = {
  upgrade: (targets, chance) => change(targets, chance, 'today'),
  downgrade: (targets, chance) => change(targets, chance, 'released'),
  'rolling-upgrade': (targets, chance) => void changeInTurn(targets, chance, 'today'),
  'rolling-downgrade': (targets, chance) => void changeInTurn(targets, chance, 'released'),
}

const LOOK_EVERY_MS = 50
/** Whoever does not come up by then holds up nobody: that is found when everything is healed. */
const UP_MS_MAX = 10_000
/** Where something else is wrong too, this never comes. */
const GOOD_ORDER_MS_MAX = 3_000
const DRAINED_MS_MAX = 1_000
/** After the delay that is set. */
const RISEN_MS_MAX = 10_000
/** Whoever was asked may have died. */
const ANSWER_MS_MAX = 1_000

type Operated = Pick<FaultTargets, 'simulation' | 'nodes' | 'leaders' | 'later'>

/** One that has the other build, if there is any. */
function change({ nodes, node }: FaultTargets, chance: Prng, build: Build): void {
  const others = nodes.filter((one) => one.build !== build)
  const changed = others.length === 0 ? node : chance.pick(others)
  changed.build = build
  const awayMs = chance.chance(0.6) ? undefined : chance.between(0, 2_500)
  const end = chance.pick(['stop', 'stop', 'kill', 'cut'] as const)
  if (end === 'stop' && changed.isUp) changed.restart()
  else if (end === 'cut') changed.powerCut(awayMs)
  else changed.kill(awayMs)
}

/** After the healing: whatever a node of either build has left on its disk, it goes on with as today's. */
export async function upgradeAll(world: World): Promise<void> {
  const { simulation, cluster } = world
  const nodes = cluster.nodes.filter(({ build }) => build !== 'today')
  const later = (delayMs: number, run: () => void): void => simulation.after(delayMs, run)
  const chance = simulation.chance.split('last upgrade')
  await simulation.settle(changeInTurn({ simulation, nodes, leaders: cluster.leaders, later }, chance, 'today'))
  if (world.plan.needsLatestLevel) world.count('upgraded clusters')
}

/**
 * Once all nodes have run today's build for a while, the cluster writes its latest formats: by itself, or since an operator has it do
 * so. Not where a node has lost its disk: it may come back as anything.
 */
export async function requireLatestLevel(world: World): Promise<void> {
  const { simulation, plan } = world
  const { nodes } = world.cluster
  const { upgradeDelayMs = -1 } = plan
  if (nodes.some(({ wiped }) => wiped)) return
  const later = (delayMs: number, run: () => void): void => simulation.after(delayMs, run)
  const operated = { simulation, nodes, leaders: () => [], later }
  // A node that is being removed may be switched off during the wait.
  const levels = (): number[] => nodes.filter(({ service }) => service !== 'retired').map(({ level }) => level)
  const isLatest = (): boolean => levels().every((level) => level === KNOWN_LEVELS.max)
  const rise = async (): Promise<void> => {
    const untilMs = simulation.nowMs + Math.max(0, upgradeDelayMs) + RISEN_MS_MAX
    while (!isLatest() && simulation.nowMs < untilMs) {
      if (upgradeDelayMs < 0) await tell(operated, (admin) => admin.upgrade({ dryRun: false }))
      await reached(operated, isLatest, ANSWER_MS_MAX)
    }
  }
  await simulation.settle(rise())
  if (isLatest()) return
  const text = `at levels ${levels().join(', ')}, although all nodes know ${KNOWN_LEVELS.max}`
  world.report({ name: 'not-upgraded', where: 'the cluster', text })
}

/** Resolves when all had their turn; never, where everything is healed before. */
async function changeInTurn(operated: Operated, chance: Prng, build: Build): Promise<void> {
  for (const node of shuffled(operated.nodes, chance)) {
    const drains = chance.chance(0.5)
    const stops = chance.chance(0.8)
    const waits = chance.chance(0.8)
    if (drains) {
      await tell(operated, (admin) => admin.drain(node.id))
      await reached(operated, () => !operated.leaders().includes(node.id), DRAINED_MS_MAX)
    }
    node.build = build
    if (stops && node.isUp) node.restart()
    else node.kill()
    await reached(operated, () => node.isUp || node.wiped, UP_MS_MAX)
    if (waits) await reached(operated, () => isInGoodOrder(operated.nodes), GOOD_ORDER_MS_MAX)
    if (drains) await tell(operated, (admin) => admin.undrain(node.id))
  }
}

/** To the first node that is up. What it refuses is left so: a node that is drained for longer harms nobody. */
async function tell(operated: Operated, order: (admin: ClusterAdmin) => Promise<unknown>): Promise<void> {
  const admin = operated.nodes.find(({ isUp }) => isUp)?.admin
  if (admin === undefined) return
  let answered = false
  void order(admin).then(() => {
    answered = true
  })
  await reached(operated, () => answered, ANSWER_MS_MAX)
}

async function reached({ simulation, later }: Operated, holds: () => boolean, withinMs: number): Promise<void> {
  const untilMs = simulation.nowMs + withinMs
  while (!holds() && simulation.nowMs < untilMs) {
    await new Promise<void>((resolve) => later(LOOK_EVERY_MS, resolve))
  }
}

/** What `chronik cluster wait` waits for. */
function isInGoodOrder(nodes: readonly SimNode[]): boolean {
  const admin = nodes.find(({ isUp }) => isUp)?.admin
  if (admin === undefined) return false
  const { controller, nodes: seen } = admin.view()
  return (
    controller.leader !== null &&
    seen.every(({ up }) => up) &&
    [...admin.topics()]
      .flatMap((topic) => admin.partitionsOf(topic))
      .every(({ leader, isr, replicas }) => leader !== null && isr.length === replicas.length)
  )
}
