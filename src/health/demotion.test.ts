import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../base/brand.ts'
import { Demotion } from './demotion.ts'
import type { Symptom } from './judge.ts'

const SLOW: Symptom = { cause: 'pauses', value: 50, typical: 1, isSevere: false, isOutlier: true }
const FAILED: Symptom = { ...SLOW, isSevere: true }

/** Three nodes that check once a second. */
class Nodes {
  readonly all = [1, 2, 3].map((id) => ({ nodeId: asNodeId(id), demotion: new Demotion(asNodeId(id)) }))
  /** The nodes in the order in which they were demoted. */
  readonly turns: number[] = []
  #nowMs = 0

  pass(seconds: number, symptoms: Readonly<Record<number, Symptom>> = {}): void {
    for (let i = 0; i < seconds; i++, this.#nowMs += 1_000) {
      for (const { nodeId, demotion } of this.all) {
        const wasDemoted = demotion.verdict.isDemoted
        const peers = this.all
          .filter((peer) => peer.nodeId !== nodeId)
          .map((peer) => ({ ...peer, urgency: peer.demotion.urgency, isDemoted: peer.demotion.verdict.isDemoted }))
        const own = { symptoms: [symptoms[nodeId] ?? []].flat(), isCurrent: () => true, describe: () => '' }
        demotion.check({ ...own, peers, nodes: 3, nowMs: this.#nowMs })
        if (demotion.verdict.isDemoted && !wasDemoted) this.turns.push(nodeId)
      }
    }
  }
}

test('a symptom that moves with the leaderships demotes ever more rarely', () => {
  const nodes = new Nodes()
  const turnsInTenMinutes = (): number => {
    for (let i = 0; i < 60; i++) nodes.pass(10, { [(nodes.turns.at(-1) ?? 0) === 1 ? 2 : 1]: SLOW })
    return nodes.turns.splice(0, nodes.turns.length - 1).length
  }
  const [first, second] = [turnsInTenMinutes(), turnsInTenMinutes()]
  assert.ok(first <= 10 && second <= 4, `${first}, then ${second} of 60`)
})

test('a displaced node does not resume its back-off', () => {
  const nodes = new Nodes()
  for (let i = 0; i < 4; i++) for (const symptoms of [{ 1: SLOW }, {}]) nodes.pass(10, symptoms)
  nodes.pass(10, { 2: SLOW })
  nodes.pass(300)
  assert.deepEqual(nodes.turns, [1, 2])
})

test('a displaced node names its symptom, and is demoted again after its wait, or at once if it is severe', () => {
  for (const [symptom, seconds] of [
    [SLOW, 25],
    [FAILED, 2],
  ] as const) {
    const nodes = new Nodes()
    nodes.pass(10, { 1: SLOW })
    nodes.pass(10, { 1: SLOW, 2: FAILED })
    assert.deepEqual(nodes.all[0]!.demotion.verdict.causes, [{ cause: 'pauses', detail: '' }])
    nodes.pass(seconds, { 1: symptom })
    assert.deepEqual(nodes.turns, [1, 2, 1])
  }
})

test('a node whose symptom outlasts its leaderships takes its place back as soon as the other has recovered', () => {
  const nodes = new Nodes()
  nodes.pass(60, { 2: SLOW })
  for (let i = 0; i < 5; i++) {
    nodes.pass(10, { 1: SLOW, 2: SLOW })
    nodes.pass(3, { 2: SLOW })
    assert.deepEqual(nodes.turns.splice(0).slice(-2), [1, 2])
    nodes.pass(600, { 2: SLOW })
  }
})

test('a node with a lasting symptom still waits after one with a severe symptom has displaced it', () => {
  const nodes = new Nodes()
  nodes.pass(60, { 2: SLOW })
  nodes.pass(10, { 1: FAILED, 2: SLOW })
  nodes.pass(15, { 2: SLOW })
  assert.deepEqual(nodes.turns, [2, 1])
})
