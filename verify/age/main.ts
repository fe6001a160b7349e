// Ages a simulated cluster with all features, and compares its costs at age N and 10 N, with the same live data.
//
//   node verify/age/main.ts [--seed 1] [--days 20] [--times 10] [--log] [--bugs]
// With `--bugs`, it plants all bugs at once, and must name the growth that each causes.

import assert from 'node:assert/strict'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { AgedCluster, CYCLE_DAYS } from './aged-cluster.ts'
import { BUGS } from './bugs.ts'
import { compressFixedIntervals } from './calendar.ts'
import { COST_KINDS, type Costs, measureCosts } from './costs.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    seed: { type: 'string', default: '1' },
    days: { type: 'string', default: '20' },
    times: { type: 'string', default: '10' },
    log: { type: 'boolean', default: false },
    bugs: { type: 'boolean', default: false },
  },
})
const [seed, youngDays, times] = [Number(values.seed), Number(values.days), Number(values.times)]
assert.ok(Number.isSafeInteger(seed), '--seed takes a whole number')
assert.ok(youngDays > 0 && youngDays % CYCLE_DAYS === 0, `--days takes a multiple of ${CYCLE_DAYS}`)
assert.ok(Number.isInteger(times) && times >= 2, '--times takes a whole number from 2 on')
assert.ok((times - 1) * youngDays >= 2 * CYCLE_DAYS, `the two ages must be at least ${2 * CYCLE_DAYS} days apart`)

compressFixedIntervals()
if (values.bugs) for (const bug of BUGS) bug.plant()
const cluster = await AgedCluster.start(seed, values.log ? console.log : undefined)

async function costsAt(day: number): Promise<Costs> {
  while (cluster.day < day - CYCLE_DAYS) await cluster.passDay()
  return measureCosts(cluster)
}

const [young, old] = [await costsAt(youngDays), await costsAt(times * youngDays)]
console.log(`| cost | day ${youngDays} | day ${times * youngDays} | ratio |\n|---|---|---|---|`)
for (const kind of COST_KINDS) {
  const [before, after] = [young.total(kind), old.total(kind)]
  assert.ok(before > 0, `${kind} was not measured`)
  console.log(`| ${kind} | ${before} | ${after} | ${(after / before).toFixed(2)} |`)
}
const growth = [...old.growthSince(young)]
if (values.bugs) {
  for (const { name, symptom } of BUGS) {
    const found = growth.find((line) => symptom.test(line))
    console.log(`${name}: ${found ?? 'not found'}`)
    if (found === undefined) process.exitCode = 1
  }
} else if (growth.length > 0) {
  console.log(`node verify/age/main.ts --seed ${seed} --days ${youngDays} --times ${times}: these grow with age`)
  console.log(growth.join('\n'))
  process.exitCode = 1
}
