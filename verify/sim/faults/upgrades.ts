// Upgrades and downgrades of one node, or of all nodes in turn as docs/operations/upgrade.md describes. Each build must continue
// from the data that the other has written.

import type { ClusterAdmin } from '#node/admin/cluster-admin.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Build } from '../cluster/builds.ts'
import { shuffled } from './cluster-faults.ts'
import type { FaultTargets, FaultAction } from './injector.ts'
import type { SimNode } from '../cluster/node.ts'
import type { World } from '../world/world.ts'

/** Upgrade and downgrade faults, used only if the seed has two builds. */
export const UPGRADE_FAULTS = [
  /** A node stops or crashes, and restarts with the current build. */
  'upgrade',
  /** A node stops or crashes, and restarts with the released build. */
  'downgrade',
  /** Upgrades each node in turn, once the previous one is up and, in most cases, the cluster is healthy. */
  'rolling-upgrade',
  /** Downgrades each node in turn, like `rolling-upgrade`. */
  'rolling-downgrade',
] as const
export type UpgradeFaultName = (typeof UPGRADE_FAULTS)[number]

export const UPGRADE_FAULT_ACTIONS: Readonly<Record<UpgradeFaultName, FaultAction>> = {
  upgrade: (targets, chance) => change(targets, chance, 'today'),
  downgrade: (targets, chance) => change(targets, chance, 'released'),
  'rolling-upgrade': (targets, chance) => void changeInTurn(targets, chance, 'today'),
  'rolling-downgrade': (targets, chance) => void changeInTurn(targets, chance, 'released'),
}

const LOOK_EVERY_MS = 50
/** How long to wait for a node to come up before moving on. A node that stays down is detected after the fault phase. */
const UP_MS_MAX = 10_000
/** How long to wait for a healthy cluster, which other faults may prevent. */
const GOOD_ORDER_MS_MAX = 3_000
const DRAINED_MS_MAX = 1_000
/** How long the feature level may take to rise, in addition to the configured delay. */
const RISEN_MS_MAX = 10_000
/** A scenario may keep a node away until a removal has ended, which can wait 30 s for that node. The level rises only afterwards. */
const AWAY_MS_MAX = 90_000
/** The timeout of an admin command, whose node may have died. */
const ANSWER_MS_MAX = 1_000

type Operated = Pick<FaultTargets, 'simulation' | 'nodes' | 'leaders' | 'later'>

/** Switches a node to `build`, preferring one that runs the other build. */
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

/** Upgrades all remaining nodes after the fault phase. The current build must start on whatever either build left on disk. */
export async function upgradeAll(world: World): Promise<void> {
  const { simulation, cluster } = world
  // A node that is away needs no restart: it returns with the current build.
  for (const node of cluster.machines) if (node.service === 'away') node.build = 'today'
  const nodes = cluster.nodes.filter(({ build }) => build !== 'today')
  const later = (delayMs: number, run: () => void): void => simulation.after(delayMs, run)
  const chance = simulation.chance.split('last upgrade')
  await simulation.settle(changeInTurn({ simulation, nodes, leaders: cluster.leaders, later }, chance, 'today'))
  if (world.plan.needsLatestLevel) world.count('upgraded clusters')
}

/**
 * Checks that the cluster reaches the latest feature level once all nodes run the current build, automatically or on an operator's
 * command. Skipped if a node was wiped, because it might return with any build.
 */
export async function requireLatestFeatureLevel(world: World): Promise<void> {
  const { simulation, plan } = world
  const { nodes } = world.cluster
  const { upgradeDelayMs = -1 } = plan
  if (nodes.some(({ wiped }) => wiped)) return
  const later = (delayMs: number, run: () => void): void => simulation.after(delayMs, run)
  const operated = { simulation, nodes, leaders: () => [], later }
  // Ignore retired nodes, because a node that is being removed may be switched off during the wait.
  const levels = (): number[] => nodes.filter(({ service }) => service !== 'retired').map(({ level }) => level)
  const isLatest = (): boolean => levels().every((level) => level === SUPPORTED_FEATURE_LEVELS.max)
  const isNoneAway = (): boolean => world.cluster.machines.every(({ service }) => service !== 'away')
  const rise = async (): Promise<void> => {
    if (!isLatest() && !isNoneAway()) await reached(operated, isNoneAway, AWAY_MS_MAX)
    const untilMs = simulation.nowMs + Math.max(0, upgradeDelayMs) + RISEN_MS_MAX
    while (!isLatest() && simulation.nowMs < untilMs) {
      if (upgradeDelayMs < 0) await tell(operated, (admin) => admin.upgrade({ dryRun: false }))
      await reached(operated, isLatest, ANSWER_MS_MAX)
    }
  }
  await simulation.settle(rise())
  if (isLatest()) return
  const text = `at levels ${levels().join(', ')}, although all nodes know ${SUPPORTED_FEATURE_LEVELS.max}`
  world.report({ name: 'not-upgraded', where: 'the cluster', text })
}

/** Switches the nodes to `build` one at a time. The promise never resolves if the fault phase ends first. */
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

/** Sends an admin command to the first node that is up. A rejection is ignored, because a node that stays drained does no harm. */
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

/** Whether the cluster is healthy, by the same criteria as `chronik cluster wait`. */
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
