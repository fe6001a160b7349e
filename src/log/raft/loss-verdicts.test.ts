// Tests the verdict on a group whose voters may have changed: whether it is lost, its new term, and who restores its voters (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId } from '#foundation/base/brand.ts'
import { at } from './testing/single.ts'
import { judgeGroupLoss, losesNothing, lossOrderFor, type ReplicaDataLossReport } from './loss-verdicts.ts'

const NODES = [1, 2, 3].map(asNodeId)
const VOTERS = NODES.map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` }))

/** Judges a group whose logs end at these offsets of epoch 1. Node 1 is healthy, and the others are suspect. */
function judge(...ends: readonly number[]) {
  const common = { term: asLeaderEpoch(2), led: false, isIncomplete: false }
  const states = new Map(NODES.map((node, i) => [node, { ...common, suspect: node !== 1, end: at(1, ends[i]!) }]))
  const recorded = { epoch: asLeaderEpoch(2), voters: VOTERS }
  const { verdict, reconfigure } = judgeGroupLoss(states, { initial: NODES, recorded, holders: NODES })
  assert.ok(verdict.kind === 'lost')
  return { clear: verdict.clear, reconfigure }
}

test('R5: among equally long logs, a replica that must accept the loss anyway restores the voters', () => {
  assert.deepEqual(judge(9, 5, 9), { clear: [3], reconfigure: { node: 3, voters: VOTERS } })
})

test('R5: a healthy replica restores the voters if its log is longer than every suspect one', () => {
  assert.deepEqual(judge(9, 5, 8), { clear: [3, 1], reconfigure: { node: 1, voters: VOTERS } })
})

const SUSPECT = { suspect: true }

/** Judges the voters 1 to 3 and further holders, from these reports of nodes 1, 2 and so on. Undefined is no response. */
function verdictOn(...reports: readonly (Partial<ReplicaDataLossReport> | undefined)[]) {
  const healthy = { term: asLeaderEpoch(2), led: false, isIncomplete: false, suspect: false, end: at(1, 5) }
  const states = new Map(reports.map((report, i) => [asNodeId(i + 1), report && { ...healthy, ...report }]))
  return judgeGroupLoss(states, { initial: NODES, recorded: undefined, holders: [...states.keys()] }).verdict
}

test('R5: a group is not lost if its voters can elect a leader, or any replica knows one', () => {
  assert.deepEqual(verdictOn({}, {}, SUSPECT), { kind: 'electable' })
  assert.deepEqual(verdictOn({}, SUSPECT, SUSPECT, { led: true }), { kind: 'led' })
})

test('R5: the new term is above that of every replica, voter or not', () => {
  const verdict = verdictOn({}, SUSPECT, SUSPECT, { term: asLeaderEpoch(1_000_007) }, {})
  assert.deepEqual(verdict, { kind: 'lost', clear: [2], term: 2_000_000 })
})

const EMPTY = { suspect: true, end: at(-1, 0) }
const ERA = asLeaderEpoch(1_000_000)
const setsOf = (...sets: number[][]) => sets.map((set) => set.map(asNodeId))

/** Judges the reports of the nodes 1, 2 and so on of a group that began with `initial`. */
function judgementOf(
  { initial, recordedIn }: { initial: number[]; recordedIn?: number },
  ...reports: readonly Partial<ReplicaDataLossReport>[]
) {
  const healthy = { term: asLeaderEpoch(4), led: false, isIncomplete: false, suspect: false, end: at(3, 5) }
  const states = new Map(reports.map((report, i) => [asNodeId(i + 1), { ...healthy, ...report }]))
  const recorded = recordedIn === undefined ? undefined : { epoch: asLeaderEpoch(recordedIn), voters: VOTERS }
  return judgeGroupLoss(states, { initial: initial.map(asNodeId), recorded, holders: [...states.keys()] })
}

/** The order for each node, or the verdict if there are none. */
function ordersFor(...group: Parameters<typeof judgementOf>) {
  const judgement = judgementOf(...group)
  const { verdict } = judgement
  if (verdict.kind !== 'lost') return verdict.kind
  return Object.fromEntries(verdict.clear.map((node) => [node, lossOrderFor(node, judgement, verdict.term)]))
}

const FLOORED = { term: ERA, floor: at(3, 5) }

test('R5.13: in a joint epoch, each set gets the suspects that its majority needs, and they get a floor', () => {
  const pair = { sets: setsOf([1, 2], [1, 3]) }
  assert.deepEqual(ordersFor({ initial: [1, 2] }, pair, pair, EMPTY), { 3: FLOORED })
  assert.deepEqual(ordersFor({ initial: [1, 2] }, EMPTY, pair, EMPTY), { 1: FLOORED, 3: FLOORED })
  const triple = { sets: setsOf([1, 2, 3], [1, 3, 4]) }
  assert.deepEqual(ordersFor({ initial: [1, 2, 3] }, triple, triple, EMPTY, EMPTY), { 3: FLOORED })
  assert.deepEqual(ordersFor({ initial: [1, 2, 3] }, triple, EMPTY, triple, EMPTY), 'electable')
})

test('R5.10: a group is electable if a shorter log can win under its own, older configuration', () => {
  const [joint, before] = [{ sets: setsOf([1, 2, 3], [1]) }, { end: at(2, 5) }]
  assert.equal(ordersFor({ initial: [1, 2, 3] }, { ...joint, suspect: true }, before, before), 'electable')
})

test('R5.10: an intact majority of the last configuration is not enough if none of them knows it', () => {
  const joint = { sets: setsOf([1], [1, 2, 3]), end: at(2, 5) }
  const final = { sets: setsOf([1, 2, 3]), suspect: true }
  assert.deepEqual(ordersFor({ initial: [1] }, final, joint, joint), { 1: { term: ERA } })
})

test('R5.12: the founder of a group that has grown gets a floor, because its empty log makes it the sole voter', () => {
  assert.deepEqual(ordersFor({ initial: [1] }, EMPTY, { sets: setsOf([1, 2]) }), { 1: FLOORED })
  assert.deepEqual(ordersFor({ initial: [1, 2] }, EMPTY, {}), { 1: { term: ERA } })
})

test('R5.14: only the replica that restores the recorded voters can win', () => {
  assert.deepEqual(ordersFor({ initial: [1], recordedIn: 9 }, EMPTY, EMPTY, {}), {
    1: { term: ERA, floor: at(ERA, 0) },
    3: { term: ERA, voters: VOTERS },
  })
})

test('R5.12: a floor from an earlier acceptance is lowered if the log that it protected is lost too', () => {
  const sets = setsOf([1, 2, 3])
  const waiting = { sets, isIncomplete: true, end: at(3, 2), floor: at(3, 5) }
  assert.equal(ordersFor({ initial: [1] }, waiting, { sets }, EMPTY), 'electable')
  const lowered = { term: ERA, floor: at(3, 2) }
  assert.deepEqual(ordersFor({ initial: [1] }, waiting, EMPTY, EMPTY), { 1: lowered, 2: lowered })
  const longer = { sets, end: at(3, 4) }
  assert.deepEqual(ordersFor({ initial: [1] }, waiting, longer, EMPTY), { 1: { term: ERA, floor: at(3, 4) } })
})

test('R5.13: a learner below its floor keeps its records, and becomes the sole voter', () => {
  const learner = { isIncomplete: true, floor: at(9, 0) }
  assert.deepEqual(ordersFor({ initial: [1] }, EMPTY, learner), { 2: { term: ERA, voters: [] } })
})

test('R16: logs that name different voters at one position get no order that would change nothing', () => {
  const [one, other] = [{ sets: setsOf([2]) }, { sets: setsOf([1]) }]
  assert.equal(ordersFor({ initial: [1, 2] }, one, other), 'electable')
})

function isPairLossless(
  first: Partial<ReplicaDataLossReport>,
  second: Partial<ReplicaDataLossReport> = EMPTY,
): boolean {
  const judgement = judgementOf({ initial: [1, 2] }, first, second)
  assert.equal(judgement.verdict.kind, 'lost')
  return losesNothing(judgement, NODES.slice(0, 2))
}

test('R17: one intact replica of two loses nothing, unless an earlier acceptance has only declared it intact', () => {
  assert.deepEqual([isPairLossless({}), isPairLossless(SUSPECT), isPairLossless({ term: ERA })], [true, false, false])
})

test('R17.1: an acceptance is not lossless if the intact log is incomplete, or shorter than the damaged one', () => {
  assert.equal(isPairLossless({ isIncomplete: true }), false)
  assert.equal(isPairLossless({ isIncomplete: true, floor: at(3, 9) }), false)
  assert.equal(isPairLossless({}, { ...SUSPECT, end: at(3, 6) }), false)
  assert.equal(isPairLossless({}, { ...SUSPECT, end: at(3, 5) }), true)
})

test('R5.14: the replica that restores the voters is not among those that need a floor, so its build may be older', () => {
  assert.deepEqual(judgementOf({ initial: [1], recordedIn: 9 }, EMPTY, EMPTY, {}).floored?.nodes, [1])
  assert.equal(judgementOf({ initial: [1], recordedIn: 9 }, SUSPECT, {}, {}).floored, undefined)
})

test('R5.10: no election is expected of a replica below its floor, of a non-voter, or of one that a voter is ahead of', () => {
  const recreated = { isIncomplete: true, end: at(-1, 0), floor: at(2, 0) }
  assert.deepEqual(ordersFor({ initial: [1] }, recreated, { sets: setsOf([2]), suspect: true }), { 2: { term: ERA } })
  assert.deepEqual(ordersFor({ initial: [1] }, { isIncomplete: true }, {}), { 1: { term: ERA } })
  const joint = { sets: setsOf([1, 2], [1, 3]) }
  assert.deepEqual(ordersFor({ initial: [1, 2] }, { end: at(2, 5) }, joint, EMPTY), { 3: FLOORED })
})

test('R5.11: a suspect that no incomplete majority contains stays a suspect', () => {
  const joint = { sets: setsOf([1, 2, 3], [1, 4]) }
  assert.deepEqual(ordersFor({ initial: [1, 2, 3] }, joint, joint, EMPTY, EMPTY), { 4: FLOORED })
  const other = { sets: setsOf([1, 2, 3], [2, 4]) }
  assert.deepEqual(ordersFor({ initial: [1, 2, 3] }, { ...other, suspect: true }, other, other, EMPTY), { 4: FLOORED })
})

test('R5.14: the recorded voters are not restored if a log has reached their epoch', () => {
  assert.deepEqual(ordersFor({ initial: [1], recordedIn: 3 }, EMPTY, EMPTY, { sets: setsOf([1, 2, 3]) }), {
    1: FLOORED,
  })
})

test('R10: an intact voter discards an unusable log before any suspect votes again', () => {
  assert.deepEqual(ordersFor({ initial: [1, 2, 3] }, { isIncomplete: true }, EMPTY, EMPTY), { 1: { term: ERA } })
})
