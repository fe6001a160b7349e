// Tests the simulator itself: runs are deterministic, and healthy seeds find nothing. `npm run verify` runs many seeds, and the
// planted bugs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { BuildMix } from './cluster/builds.ts'
import { CLUSTER_FAULTS, DAMAGE_FAULTS } from './faults/cluster-faults.ts'
import { SINGLE_NODE_FAULTS, makePlan, type Plan } from './cluster/plan.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { runSeed } from './runner/run.ts'
import { STORE_FAULTS } from './faults/store-faults.ts'
import { READ_FAULTS } from './faults/read-faults.ts'
import { SHUTDOWN_FAULTS } from './faults/shutdown-faults.ts'
import { UPGRADE_FAULTS } from './faults/upgrades.ts'
import type { World } from './world/world.ts'

test('a run is determined by its seed', async () => {
  const options = { seed: 16, mode: 'short', builds: 'one', nodes: 3 } as const
  const first = await runSeed(options)
  const second = await runSeed(options)
  const fewer = await runSeed({ ...options, without: new Set([0]) })
  assert.deepEqual([...first.problems, ...fewer.problems], [])
  assert.equal(first.traceHash, second.traceHash)
  assert.notEqual(first.traceHash, fewer.traceHash)
  const faultsOf = ({ story }: typeof first) => story.filter((line) => line.startsWith('fault: '))
  assert.deepEqual(faultsOf(fewer), faultsOf(first).slice(1), 'the other faults are as they were')
  assert.ok(first.faults > 1 && first.acknowledged > 50 && first.starts > 1)
})

test('a run ends at the finding that it is given, and not at an earlier problem', async () => {
  let foundAtMs = 0
  const provoke = async (world: World): Promise<void> => {
    for (const where of ['earlier', 'wanted', 'later']) {
      await world.sleep(50)
      world.report({ name: 'stuck', where, text: 'planted' })
      if (where === 'wanted') foundAtMs = world.nowMs
    }
  }
  const bug = { name: 'reports', what: 'three problems are reported', provoke }
  const result = await runSeed({ seed: 1, mode: 'short', builds: 'one', nodes: 1, bug, endsAt: /^stuck: wanted/ })
  assert.deepEqual(
    result.problems.map(({ where }) => where),
    ['earlier', 'wanted'],
  )
  assert.equal(result.virtualMs, foundAtMs)
})

test('plans cover every fault, no faults, and clusters of one, three and five nodes', () => {
  const plans = Array.from({ length: 300 }, (_, i) => makePlan(new Prng(`plan ${i}`), 'full'))
  assert.deepEqual([...new Set(plans.map(({ nodes }) => nodes))].toSorted(), [1, 3, 5])
  assert.ok(plans.some(({ faults }) => faults.length === 0))
  const names = new Set(plans.flatMap(({ faults }) => faults.map(({ name }) => name)))
  assert.deepEqual(
    [...names].toSorted(),
    [
      ...SINGLE_NODE_FAULTS,
      ...CLUSTER_FAULTS,
      ...DAMAGE_FAULTS,
      ...STORE_FAULTS,
      ...UPGRADE_FAULTS,
      ...SHUTDOWN_FAULTS,
      ...READ_FAULTS,
    ].toSorted(),
  )
  for (const { faults, builds } of plans) {
    assert.ok(builds !== undefined || faults.length === 0 || faults.length >= 5)
  }
})

test('plans: a third of the clusters have two builds, which changes nothing else but the read faults', () => {
  const planOf = (i: number, builds?: BuildMix): Plan => makePlan(new Prng(`plan ${i}`), 'full', { nodes: 3, builds })
  const upgrades: readonly string[] = UPGRADE_FAULTS
  const ofReads: readonly string[] = READ_FAULTS
  let drawn = 0
  for (let i = 0; i < 300; i++) {
    const two = planOf(i, 'two')
    const faults = two.faults.filter(({ name }) => !upgrades.includes(name))
    const one = { ...two, builds: undefined, upgradeDelayMs: undefined, faults }
    const alone = planOf(i, 'one')
    assert.deepEqual(one, { ...alone, faults: alone.faults.filter(({ name }) => !ofReads.includes(name)) })
    assert.ok(two.faults.length > faults.length)
    if (planOf(i).builds !== undefined) drawn += 1
  }
  assert.ok(drawn > 70 && drawn < 130, `${drawn} of 300`)
})
