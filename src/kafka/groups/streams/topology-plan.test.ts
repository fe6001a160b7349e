// The partition counts, tasks and statuses that follow from a topology.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { sampleInternalTopic, sampleSubtopology } from '../testing/streams-rig.ts'
import type { Subtopology } from './topology.ts'
import { planTopology } from './topology-plan.ts'

function plan(topics: Readonly<Record<string, number>>, ...parts: Partial<Subtopology>[]) {
  const subtopologies = parts.map((part, index) => sampleSubtopology({ subtopologyId: String(index), ...part }))
  const result = planTopology(subtopologies, (topic) => topics[topic], 100)
  const missing = Object.fromEntries(result.missingTopics.map(({ name, partitions }) => [name, partitions]))
  return { ...result, missing, detail: result.status?.statusDetail ?? '' }
}

const writer = (source: string, sink: string) => ({ sourceTopics: [source], repartitionSinkTopics: [sink] })

/** A subtopology whose inputs are all copartitioned. */
function joining(sourceTopics: string[], stated: Readonly<Record<string, number>>): Partial<Subtopology> {
  const repartitions = Object.entries(stated).map(([name, count]) => sampleInternalTopic(name, count))
  const indexes = { sourceTopics: [...sourceTopics.keys()], repartitionSourceTopics: [...repartitions.keys()] }
  return {
    sourceTopics,
    repartitionSourceTopics: repartitions,
    copartitionGroups: [{ ...indexes, sourceTopicRegex: [] }],
  }
}

test('counts flow from the largest source through repartition topics to changelogs and tasks', () => {
  const chain = [
    { repartitionSourceTopics: [sampleInternalTopic('s')], stateChangelogTopics: [sampleInternalTopic('c')] },
    { repartitionSourceTopics: [sampleInternalTopic('r')], repartitionSinkTopics: ['s'] },
    { sourceTopics: ['a', 'b'], repartitionSinkTopics: ['r'] },
  ]
  assert.equal(plan({ c: 1 }, ...chain).detail, 'Source topics a, b are missing.')
  assert.match(plan({ a: 2, b: 5, c: 1 }, ...chain).detail, /c has 1 partitions, but needs 5/)
  assert.deepEqual(plan({ a: 2, b: 5 }, ...chain).missing, { r: 5, s: 5, c: 5 })
  assert.deepEqual([...plan({ a: 2, b: 5, r: 5, s: 5, c: 5 }, ...chain).taskCounts.values()], [5, 5, 5])
})

test('in a copartition group the sources decide, then a stated count, then the largest', () => {
  const joined = (join: Partial<Subtopology>) => plan({ a: 2, b: 5 }, writer('a', 'r'), writer('b', 's'), join)
  assert.deepEqual(joined(joining(['a'], { s: 0 })).missing, { s: 2 })
  assert.deepEqual(joined(joining([], { r: 3, s: 0 })).missing, { r: 3, s: 3 })
  assert.deepEqual(joined(joining([], { r: 0, s: 0 })).missing, { r: 5, s: 5 })
  assert.match(joined(joining(['a', 'b'], {})).detail, /a has 2 and b has 5/)
  assert.match(joined(joining(['a'], { r: 3 })).detail, /a has 2 and r has 3/)
})

test('existing internal topics keep the count that another order of the subtopologies gives', () => {
  const parts = [
    writer('orders', 'r'),
    { ...joining(['customers'], { r: 0 }), repartitionSinkTopics: ['s'] },
    { repartitionSourceTopics: [sampleInternalTopic('s')], stateChangelogTopics: [sampleInternalTopic('c')] },
  ]
  const sources = { orders: 4, customers: 2 }
  assert.deepEqual(plan(sources, ...parts).missing, { r: 2, s: 4, c: 4 })
  assert.deepEqual(plan(sources, ...parts.toReversed()).missing, { r: 2, s: 2, c: 2 })
  for (const ordered of [parts, parts.toReversed()]) {
    const planWith = (topics: Readonly<Record<string, number>>) => plan({ ...sources, ...topics }, ...ordered)
    for (const count of [2, 4]) {
      assert.equal(planWith({ r: 2, s: count, c: count }).status, undefined)
      assert.deepEqual(planWith({ c: count }).missing, { r: 2, s: count })
      assert.deepEqual(planWith({ s: count }).missing, { r: 2, c: count })
    }
    for (const count of [1, 3, 5]) assert.match(planWith({ s: count }).detail, /topic s has \d partitions, but needs/)
    assert.match(planWith({ r: 4 }).detail, /r has 4 partitions, but needs 2/)
    assert.match(planWith({ s: 4, c: 2 }).detail, /c has 2 partitions, but needs 4/)
    // No order gives a topic fewer partitions than its writer's source has.
    assert.match(planWith({ customers: 8, s: 4 }).detail, /s has 4 partitions, but needs 8/)
  }
})

test("a changelog that fits the derived counts does not change a missing topic's count", () => {
  const merging = {
    sourceTopics: ['orders'],
    repartitionSourceTopics: [sampleInternalTopic('s')],
    stateChangelogTopics: [sampleInternalTopic('c')],
  }
  const joined = { ...joining(['customers'], { r: 0 }), repartitionSinkTopics: ['s'] }
  // The state of the keys of s is in two of the four tasks.
  const parts = [joined, writer('orders', 'r'), merging]
  assert.deepEqual(plan({ orders: 4, customers: 2 }, ...parts).missing, { r: 2, s: 2, c: 4 })
  assert.deepEqual(plan({ orders: 4, customers: 2, r: 2, c: 4 }, ...parts).missing, { s: 2 })
})

test('a closed loop, a subtopology without input, and too many partitions are invalid', () => {
  const loop = { repartitionSourceTopics: [sampleInternalTopic('r')], repartitionSinkTopics: ['r'] }
  for (const part of [loop, {}, joining([], { r: 101 })]) assert.equal(plan({}, part).isInvalid, true)
  assert.deepEqual(plan({}, joining([], { r: 100 })).missing, { r: 100 })
  assert.deepEqual(plan({ a: 2 }, { ...loop, sourceTopics: ['a'] }).missing, { r: 2 })
})

test('a chain of subtopologies in reverse order does not make the plan reread their inputs', () => {
  const length = 200
  let reads = 0
  const inputOf = (index: number) => ({
    ...sampleInternalTopic(''),
    get name() {
      reads++
      return `r${index}`
    },
  })
  const chain = Array.from({ length }, (_, index) =>
    sampleSubtopology({
      subtopologyId: String(index),
      ...(index === 0 ? { sourceTopics: ['t'] } : { repartitionSourceTopics: [inputOf(index)] }),
      repartitionSinkTopics: [`r${index + 1}`],
    }),
  )
  const { missingTopics } = planTopology(chain.toReversed(), (topic) => (topic === 't' ? 3 : undefined), 1_000)
  assert.deepEqual(
    missingTopics.map(({ partitions }) => partitions),
    Array.from({ length: length - 1 }, () => 3),
  )
  assert.ok(reads < 20 * length, `${reads} reads`)
})
