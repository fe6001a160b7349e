import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asNodeId } from '#foundation/base/brand.ts'
import { DowntimeTracker } from './downtime-tracker.ts'
import type { BalanceNode, BalancePartition } from './replica-layout.ts'
import { type BalanceInput, type BalancePlan, runPausableWork, planBalance } from './planner.ts'
import { planDeadReplicaReplacements, planReplicationFactor } from './replica-choice.ts'

const GB = 1e9

function plan(input: BalanceInput): BalancePlan {
  const work = planBalance(input)
  for (;;) {
    const step = work.next()
    if (step.done === true) return step.value
  }
}

function applied(input: BalanceInput, { moves }: BalancePlan): BalanceInput {
  const targets = new Map(moves.map((move) => [`${move.topic}-${move.partition}`, move.target]))
  const partitions = input.partitions.map((one) => ({
    ...one,
    replicas: targets.get(`${one.topic}-${one.partition}`) ?? one.replicas,
  }))
  return { ...input, partitions }
}

const node = (id: number, more: Partial<BalanceNode> = {}): BalanceNode => ({
  nodeId: asNodeId(id),
  rack: null,
  machine: null,
  spareBytes: Infinity,
  ...more,
})
const nodesUpTo = (count: number): BalanceNode[] => Array.from({ length: count }, (_, i) => node(i + 1))

/** Partitions with three replicas each, assigned round-robin to the first `over` nodes. */
const striped = (topic: string, count: number, over: number, bytes = 0): BalancePartition[] =>
  Array.from({ length: count }, (_, partition) => ({
    topic,
    partition,
    bytes,
    replicas: [0, 1, 2].map((i) => asNodeId(((partition + i) % over) + 1)),
  }))

const copies = ({ moves }: BalancePlan): number =>
  moves.flatMap(({ replicas, target }) => target.filter((id) => !replicas.includes(id))).length
const spread = (values: readonly number[]): number => Math.max(...values) - Math.min(...values)

function clusters(options: { domains: boolean; sizes: boolean }): fc.Arbitrary<BalanceInput> {
  const domain = (...names: string[]) => fc.constantFrom(null, ...(options.domains ? names : []))
  const place = fc.record({ rack: domain('a', 'b', 'c'), machine: domain('m', 'n') })
  return fc.array(place, { minLength: 1, maxLength: 8 }).chain((places) => {
    const nodes = places.map((one, i) => node(i + 1, one))
    const ids = nodes.map(({ nodeId }) => nodeId)
    const partition = fc.record({
      topic: fc.constantFrom('x', 'y', 'z'),
      replicas: fc.shuffledSubarray(ids, { minLength: 1, maxLength: Math.min(3, ids.length) }),
      bytes: fc.integer({ min: 0, max: options.sizes ? 300 : 0 }).map((root) => root ** 2 * 1e6),
    })
    return fc
      .array(partition, { maxLength: 40, size: 'max' })
      .map((all) => ({ nodes, partitions: all.map((one, index) => ({ ...one, partition: index })) }))
  })
}
const RUNS = { numRuns: 60 }

test('three nodes grow to five with the fewest copies, and each topic is spread', () => {
  const partitions = [...striped('big', 30, 3, GB), ...striped('small', 10, 3)]
  const input = { nodes: nodesUpTo(5), partitions }
  const result = plan(input)
  assert.equal(copies(result), 48)
  for (const { after } of result.nodes) {
    assert.deepEqual([after.replicas, after.leaders], [24, 8])
    assert.ok(Math.abs(after.bytes - 18 * GB) <= GB)
  }
})

test('a shared machine or rack is resolved, even if that makes the counts uneven', () => {
  const nodes = [
    node(1, { rack: 'a', machine: 'm' }),
    node(2, { rack: 'a', machine: 'm' }),
    node(3, { rack: 'a' }),
    node(4, { rack: 'b' }),
  ]
  const partitions = [
    [1, 2],
    [1, 3],
    [2, 3],
  ].map((ids, partition) => ({ topic: 't', partition, bytes: 0, replicas: ids.map(asNodeId) }))
  const { moves } = plan({ nodes, partitions })
  assert.deepEqual(
    moves.map(({ reason, target }) => [reason, target.includes(asNodeId(4))]),
    [
      ['machines', true],
      ['racks', true],
      ['racks', true],
    ],
  )
})

test('large replicas are swapped for small ones, unless the difference is small', () => {
  const sized = (sizes: readonly number[]): BalanceInput => ({
    nodes: nodesUpTo(2),
    partitions: sizes.map((size, partition) => ({
      topic: 't',
      partition,
      bytes: size * GB,
      replicas: [asNodeId(partition < sizes.length / 2 ? 1 : 2)],
    })),
  })
  const { nodes, moves } = plan(sized([10, 10, 1, 1]))
  assert.deepEqual([moves.length, ...nodes.map(({ after }) => after.bytes)], [2, 11 * GB, 11 * GB])
  assert.deepEqual(plan(sized([10, 2, 10, 1])).moves, [])
  assert.deepEqual(plan(sized([0.1, 0.1, 0, 0])).moves, [])
})

test('pinned partitions, and those with a replica on an unlisted node, stay', () => {
  const pinned = striped('pinned', 6, 3).map((one) => ({ ...one, isPinned: true }))
  const nodes = [node(1), node(2), node(4), node(5)]
  assert.deepEqual(plan({ nodes: nodesUpTo(5), partitions: pinned }).moves, [])
  assert.deepEqual(plan({ nodes, partitions: striped('t', 6, 3) }).moves, [])
})

test('without constraints, counts end within one of each other, by the fewest copies', async () => {
  const property = fc.property(clusters({ domains: false, sizes: false }), (input) => {
    const result = plan(input)
    assert.ok(spread(result.nodes.map(({ after }) => after.replicas)) <= 1)
    const counts = result.nodes.map(({ before }) => before.replicas).sort((a, b) => b - a)
    const total = counts.reduce((a, b) => a + b)
    const share = (rank: number): number => Math.ceil((total - rank) / counts.length)
    const fewest = counts.reduce((sum, count, rank) => sum + Math.max(0, count - share(rank)), 0)
    assert.equal(copies(result), fewest)
  })
  await fc.assert(property, RUNS)
})

test('a plan is deterministic, keeps the hard rules, and leaves nothing to do', async () => {
  const property = fc.property(clusters({ domains: true, sizes: true }), (input) => {
    const result = plan(input)
    assert.deepEqual(plan({ ...input, nodes: input.nodes.toReversed() }), result)
    const machineOf = (id: number): string | number => input.nodes[id - 1]!.machine ?? id
    for (const { replicas, target } of result.moves) {
      assert.equal(new Set(target).size, replicas.length)
      for (const id of target.filter((one) => !replicas.includes(one))) {
        assert.equal(target.filter((one) => machineOf(one) === machineOf(id)).length, 1)
      }
    }
    const next = plan(applied(input, result))
    assert.deepEqual(next.moves, [])
    assert.deepEqual(
      next.nodes.map(({ before }) => before),
      result.nodes.map(({ after }) => after),
    )
  })
  await fc.assert(property, RUNS)
})

test('no node receives more than its spare disk space, and repeated plans converge', async () => {
  const capacities = fc.array(fc.integer({ min: 0, max: 400 }), { minLength: 8, maxLength: 8 })
  const cluster = clusters({ domains: true, sizes: true })
  const property = fc.property(cluster, capacities, (start, capacity) => {
    let input = start
    for (let round = 0; ; round++) {
      const spare = plan(input).nodes.map(({ before }, i) => capacity[i]! * GB - before.bytes)
      const nodes = input.nodes.map((one, i) => ({ ...one, spareBytes: spare[i]! }))
      const result = plan({ ...input, nodes })
      if (result.moves.length === 0) return
      assert.ok(round < 20)
      for (const { nodeId, spareBytes } of nodes) {
        const received = result.moves
          .filter(({ replicas, target }) => target.includes(nodeId) && !replicas.includes(nodeId))
          .map(({ partition }) => input.partitions[partition]!.bytes)
        assert.ok(received.length === 0 || received.reduce((a, b) => a + b) <= spareBytes)
      }
      input = applied(input, result)
    }
  })
  await fc.assert(property, RUNS)
})

test('while sizes drift within 2%, a balanced cluster is rebalanced at most once', async () => {
  const noise = fc.iterator(fc.constantFrom(0.99, 1, 1.01), { minLength: Infinity })
  const cluster = clusters({ domains: true, sizes: true })
  const property = fc.property(cluster, noise, (start, factors) => {
    let input = applied(start, plan(start))
    let plans = 0
    for (let round = 0; round < 6; round++) {
      const partitions = input.partitions.map((one) => ({
        ...one,
        bytes: Math.round(one.bytes * (factors.next().value as number)),
      }))
      const result = plan({ ...input, partitions })
      if (result.moves.length > 0) plans++
      input = applied(input, result)
    }
    assert.ok(plans <= 1)
  })
  await fc.assert(property, RUNS)
})

test('a large plan yields to the event loop', async () => {
  let turns = 0
  const soon = (run: () => void) => {
    turns++
    queueMicrotask(run)
    return { cancel: () => undefined }
  }
  const input = { nodes: nodesUpTo(64), partitions: striped('t', 1_280, 32) }
  const { nodes } = await runPausableWork(planBalance(input), { soon })
  assert.ok(nodes.every(({ after }) => after.replicas === 60 && after.leaders === 20))
  assert.ok(turns > 20)
})

test('added replicas go to unused racks and spread evenly; out-of-sync replicas are dropped first', () => {
  const nodes = ['a', 'a', 'b', 'b'].map((rack, i) => node(i + 1, { rack }))
  const partitions = striped('t', 4, 4).map((one) => ({ ...one, replicas: one.replicas.slice(0, 1) }))
  const targets = (input: BalanceInput, factor: number): string[] =>
    planReplicationFactor(input, { topic: 't', factor, isInSync: (_, id) => id !== 2 }).moves.map(({ target }) =>
      target.join(),
    )
  assert.deepEqual(targets({ nodes, partitions }, 2), ['1,3', '2,4', '3,1', '4,2'])
  assert.deepEqual(targets({ nodes, partitions }, 5), [])
  assert.deepEqual(targets({ nodes, partitions: striped('t', 3, 3) }, 2), ['1,3', '3,1', '3,1'])
})

test("a dead node's replicas go where they fit, and never onto a machine that has one", async () => {
  const nodes = [
    node(1, { spareBytes: -1 }),
    node(2, { machine: 'm' }),
    node(3),
    node(4, { machine: 'm' }),
    node(5, { spareBytes: 2 * GB }),
  ]
  const work = planDeadReplicaReplacements({ nodes, partitions: striped('t', 3, 3, GB) }, new Set([asNodeId(1)]))
  const { moves, unplaced } = await runPausableWork(work, { soon: () => assert.fail('a small plan pauses') })
  assert.deepEqual(
    moves.map(({ target }) => target.join()),
    ['2,3,5', '2,3,5'],
  )
  assert.equal(unplaced.length, 1)
})

test("a dead node's replicas wait for a node that is briefly down, if only its rack keeps the rule", async () => {
  const nodes = ['a', 'b', 'c', 'a', 'b'].map((rack, i) =>
    node(i + 1, { rack, ...(i % 3 === 0 && { spareBytes: -1 }) }),
  )
  const targets = async (dead: number[], awaited: number[]) => {
    const input = { nodes, partitions: striped('t', 1, 3) }
    const work = planDeadReplicaReplacements(input, new Set(dead.map(asNodeId)), new Set(awaited.map(asNodeId)))
    const { moves, unplaced } = await runPausableWork(work, { soon: () => assert.fail('a small plan pauses') })
    assert.deepEqual(unplaced, [])
    return moves.map(({ target }) => target.join())
  }
  assert.deepEqual(await targets([1], [4]), [])
  assert.deepEqual(await targets([1, 4], []), ['2,3,5'])
})

test("downtime counts from the controller's election, its last pause, or the end of a larger outage", () => {
  // Node 6 is a shard of machine 5.
  const machines = new Map([1, 2, 3, 4, 5, 6].map((id) => [asNodeId(id), String(Math.min(id, 5))]))
  const deadAt = (seen: (second: number) => { epoch?: number; down?: number[] } | undefined): number => {
    const absences = new DowntimeTracker(3_000)
    for (let second = 0; ; second++) {
      const now = seen(second)
      if (now === undefined) continue
      const { epoch = 1, down = [5] } = now
      absences.observe({ nowMs: second * 1000, epoch, machines, down: down.map(asNodeId) })
      if (absences.downFor(10_000).length > 0) return second
    }
  }
  const times = [
    deadAt(() => ({})),
    deadAt((second) => (second === 5 ? { down: [] } : {})),
    deadAt((second) => ({ epoch: second < 5 ? 1 : 2 })),
    deadAt((second) => (second > 5 && second < 60 ? undefined : {})),
    deadAt((second) => (second < 30 ? { down: [4, 5] } : {})),
    deadAt(() => ({ down: [5, 6] })),
  ]
  assert.deepEqual(times, [10, 16, 15, 70, 40, 10])
})
