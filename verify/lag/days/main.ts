// Judges the verdicts and the shipped alert rules over simulated days (verify/README.md). Each seed is two days.
//   node verify/lag/days/main.ts [--from SEED] [--seeds COUNT] [--hours 48] [--trace GROUP] [--bugs | --plant BUG]

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { install } from '../../../harness/install/provide.ts'
import { plant } from '../planting.ts'
import { BUGS } from './bugs.ts'
import { DAY, END, HOUR } from './plan.ts'

const SEEDS_PER_PROMTOOL_RUN = 50

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    hours: { type: 'string', default: String(END / HOUR) },
    trace: { type: 'string' },
    bugs: { type: 'boolean' },
    plant: { type: 'string' },
  },
})

/** Imports the product only now, so that a bug can be planted first. */
async function search(from: number, count: number, end: number, editRules = (text: string) => text): Promise<string[]> {
  const [{ runDays }, { checkAlerts, RULES_FILE }] = await Promise.all([import('./run-days.ts'), import('./alerts.ts')])
  const rules = editRules(await readFile(RULES_FILE, 'utf8'))
  const tally = { incidents: 0, healthyHours: 0, losses: 0, omissions: 0 }
  const problems: string[] = []
  for (let first = from; first < from + count; first += SEEDS_PER_PROMTOOL_RUN) {
    const series = new Map<string, (number | undefined)[]>()
    for (let seed = first; seed < Math.min(from + count, first + SEEDS_PER_PROMTOOL_RUN); seed++) {
      const outcome = await runDays(seed, tally, { end, trace: values.trace })
      for (const [name, samples] of outcome.series) series.set(name, samples)
      for (const problem of outcome.problems.values()) console.log(problem)
      problems.push(...outcome.problems.values())
    }
    const breaches = await checkAlerts(series, rules, end)
    for (const breach of breaches) console.log(breach)
    problems.push(...breaches)
  }
  console.log(
    `${((count * end) / DAY).toFixed(1)} days: ${tally.incidents} incidents, ${Math.round(tally.healthyHours)} hours of healthy groups, ` +
      `${tally.losses} foretold losses, ${tally.omissions} jumps and resets; ${problems.length} problems`,
  )
  return problems
}

await install('prometheus')
if (values.bugs === true) {
  const controls = new Map(Object.values(BUGS).map(({ seed, hours }) => [`${seed} ${hours}`, { seed, hours }]))
  for (const { seed, hours } of controls.values())
    assert.deepEqual(await search(seed, 1, hours * HOUR), [], `seed ${seed} has problems without a bug`)
  for (const name of Object.keys(BUGS)) {
    await runOrThrow(process.execPath, [import.meta.filename, '--plant', name], { timeoutMs: 600_000 })
    console.log(`found ${name}`)
  }
} else if (values.plant === undefined) {
  const [from, count, hours] = [Number(values.from), Number(values.seeds), Number(values.hours)]
  assert.ok(
    Number.isInteger(from) && count >= 1 && Number.isInteger(hours),
    '--from, --seeds and --hours take whole numbers',
  )
  const problems = await search(from, count, hours * HOUR)
  const [, group, seed] = /^(s(\d+)-\d+)/.exec(problems[0] ?? '') ?? []
  if (problems.length > 0) console.log(`node verify/lag/days/main.ts --from ${seed} --trace ${group}`)
  process.exitCode = Math.sign(problems.length)
} else {
  const bug = BUGS[values.plant] ?? assert.fail(`the bugs are ${Object.keys(BUGS).join(', ')}`)
  const problems = await search(bug.seed, 1, bug.hours * HOUR, plant(bug.edits))
  assert.ok(
    problems.some((problem) => bug.symptom.test(problem)),
    `no problem matches ${bug.symptom}`,
  )
}
