// The sequences of faults that several chaos scenarios share. Each is divided into phases. A scenario supplies what
// happens in between: it waits, or it makes checks of its own.

import { everythingAcknowledged, nothingAcknowledged, writesContinue, writesMayStall } from './expectations.ts'
import type { InjectedFault } from './journal.ts'
import type { ScenarioContext } from './scenario-context.ts'

/** Repairs the active faults and waits until the cluster has recovered, like `stage.recover`. */
export type Recovery = () => Promise<void>

/** A recovery after which the load runs undisturbed for `ms`. */
export function recoverAndRest(stage: ScenarioContext, ms: number): Recovery {
  return async () => {
    await stage.recover()
    await stage.rest(ms)
  }
}

/** The phases during and after each fault of a leader. */
const leaderPhases = {
  kill: ['leader killed', 'node restarted'],
  pause: ['leader paused', 'node resumed'],
  'cut-off': ['leader isolated', 'network restored'],
  mute: ['outbound blocked', 'network restored'],
  deafen: ['inbound blocked', 'network restored'],
  'fill-disk': ['disk full', 'disk space freed'],
} as const

export type LeaderFault = keyof typeof leaderPhases

/** The network partitions of one node: in both directions, outbound only, and inbound only. */
export const NETWORK_CUTS = ['cut-off', 'mute', 'deafen'] as const satisfies readonly LeaderFault[]

/** Injects a fault into a leader, and repairs it once `during` has ended. Returns the fault with its recovery times. */
export async function failLeader(
  stage: ScenarioContext,
  how: LeaderFault,
  leader: number,
  steps: { readonly during: (fault: Readonly<InjectedFault>) => Promise<void>; readonly recovery: Recovery },
): Promise<Readonly<InjectedFault>> {
  const [failed, repaired] = leaderPhases[how]
  const fault = await stage.phase(failed, writesContinue, async () => {
    const [struck] = await stage.break(how, leader)
    await steps.during(struck!)
    return struck!
  })
  await stage.phase(repaired, writesContinue, steps.recovery)
  return fault
}

const NO_MAJORITY_MS = 2_000

/** Kills a random majority of the nodes at once, and recovers after two seconds. */
export async function killMajority(stage: ScenarioContext, recovery: Recovery): Promise<void> {
  const many = stage.shuffled().slice(0, stage.majority)
  await stage.phase('majority killed', writesMayStall, () => stage.break('kill', ...many))
  await stage.phase('no majority', nothingAcknowledged, () => stage.rest(NO_MAJORITY_MS))
  await stage.phase('majority restarted', writesContinue, recovery)
}

const pastTense = { kill: 'killed', stop: 'stopped' } as const

export function takeAllDown(stage: ScenarioContext, how: 'kill' | 'stop', recovery: Recovery): Promise<void> {
  // A controlled shutdown may wait for nodes that have already gone, so its stall has no bound.
  const expected = how === 'kill' ? writesContinue : everythingAcknowledged
  return stage.phase(`all ${pastTense[how]} and restarted`, expected, () =>
    stage.totalOutage(async () => {
      await stage.break(how, ...stage.ids)
      await recovery()
    }),
  )
}

const AWAY_MS = 700

export function restartEachInTurn(stage: ScenarioContext, how: 'kill' | 'stop'): Promise<void> {
  return stage.phase(`each ${pastTense[how]} in turn`, writesContinue, async () => {
    for (const node of stage.shuffled()) {
      await stage.break(how, node)
      await stage.rest(AWAY_MS)
      await stage.recover(node)
    }
  })
}

/**
 * Kills the nodes one by one, and then recovers. In each state, `send` produces records and waits for their outcomes.
 */
export async function killOneByOne(
  stage: ScenarioContext,
  send: (nodesUp: number) => Promise<void>,
  recovery: Recovery,
): Promise<void> {
  const all = stage.ids.length
  await stage.phase(`${all} of ${all} nodes up`, everythingAcknowledged, () => send(all))
  for (const [i, node] of stage.shuffled().entries()) {
    const left = all - i - 1
    await stage.break('kill', node)
    const expected = left >= stage.majority ? writesContinue : nothingAcknowledged
    await stage.phase(`${left} of ${all} nodes up`, expected, () => send(left))
  }
  await recovery()
  await stage.phase('all nodes restarted', everythingAcknowledged, () => send(all))
}
