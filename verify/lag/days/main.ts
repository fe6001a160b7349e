// Judges the verdicts and the shipped alert rules over simulated days (verify/README.md). Each seed is two days.
//   node verify/lag/days/main.ts [--from SEED] [--seeds COUNT] [--trace GROUP] [--bugs | --plant BUG]

import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { parseArgs } from 'node:util'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { install } from '../../../harness/install/provide.ts'
import { plant } from '../planting.ts'
import { BUGS } from './bugs.ts'

const SEEDS_PER_PROMTOOL_RUN = 25

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    trace: { type: 'string' },
    bugs: { type: 'boolean' },
    plant: { type: 'string' },
  },
})

/** Imports the product only now, so that a bug can be planted first. */
async function search(from: number, count: number, editRules = (text: string) => text): Promise<string[]> {
  const [{ runDays }, { checkAlerts, RULES_FILE }, { DAYS_PER_SEED }] = await Promise.all([
    import('./run-days.ts'),
    import('./alerts.ts'),
    import('./plan.ts'),
  ])
  const rules = editRules(await readFile(RULES_FILE, 'utf8'))
  const tally = { incidents: 0, healthyHours: 0, losses: 0, omissions: 0 }
  const problems: string[] = []
  for (let first = from; first < from + count; first += SEEDS_PER_PROMTOOL_RUN) {
    const series = new Map<string, (number | undefined)[]>()
    for (let seed = first; seed < Math.min(from + count, first + SEEDS_PER_PROMTOOL_RUN); seed++) {
      const outcome = await runDays(seed, tally, values.trace)
      for (const [name, samples] of outcome.series) series.set(name, samples)
      problems.push(...outcome.problems.values())
    }
    problems.push(...(await checkAlerts(series, rules)))
  }
  console.log(
    `${count * DAYS_PER_SEED} days: ${tally.incidents} incidents, ${Math.round(tally.healthyHours)} hours of healthy groups, ` +
      `${tally.losses} foretold losses, ${tally.omissions} jumps and resets; ${problems.length} problems`,
  )
  return problems
}

await install('prometheus')
if (values.bugs === true) {
  for (const name of Object.keys(BUGS)) {
    await runOrThrow(process.execPath, [import.meta.filename, '--plant', name], { timeoutMs: 600_000 })
    console.log(`found ${name}`)
  }
} else if (values.plant === undefined) {
  const [from, count] = [Number(values.from), Number(values.seeds)]
  assert.ok(Number.isInteger(from) && count >= 1, '--from and --seeds take whole numbers')
  const problems = await search(from, count)
  for (const problem of problems) console.log(problem)
  const [, group, seed] = /^(s(\d+)-\d+)/.exec(problems[0] ?? '') ?? []
  if (problems.length > 0) console.log(`node verify/lag/days/main.ts --from ${seed} --trace ${group}`)
  process.exitCode = Math.sign(problems.length)
} else {
  const bug = BUGS[values.plant] ?? assert.fail(`the bugs are ${Object.keys(BUGS).join(', ')}`)
  // Options search for a new seed.
  const [from, count] = values.seeds === '1' ? [bug.seed, 1] : [Number(values.from), Number(values.seeds)]
  const problems = await search(from, count, plant(bug.edits))
  console.log(problems.join('\n'))
  assert.ok(
    problems.some((problem) => bug.symptom.test(problem)),
    `no problem matches ${bug.symptom}`,
  )
}
