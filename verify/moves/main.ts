// Loses nodes and disks in every phase of a change of voters, and checks that the manual's steps bring the group back
// (decision 0214). `--seed N` chooses the complications, and `--part 2/5` runs the second fifth of the cases. `--only
// TEXT` runs all cases whose name contains the text, and `--log` prints the nodes' logs.

import { parseArgs } from 'node:util'
import { ALL_CASES, casesOfSeed, nameOf } from './cases.ts'
import { runMoveCase } from './run-case.ts'

const { values } = parseArgs({
  options: {
    seed: { type: 'string', default: '0' },
    part: { type: 'string', default: '1/1' },
    only: { type: 'string' },
    log: { type: 'boolean', default: false },
  },
})

const { only } = values
const [part, parts] = values.part.split('/').map(Number)
const selected =
  only === undefined ? casesOfSeed(Number(values.seed)) : ALL_CASES.filter((spec) => nameOf(spec).includes(only))
const cases = selected.filter((_, i) => i % parts! === part! - 1)
let [failed, accepted] = [0, 0]
for (const spec of cases) {
  try {
    if ((await runMoveCase(spec, values.log ? console.log : undefined)).wasAccepted) accepted++
  } catch (error) {
    failed++
    console.log(`node verify/moves/main.ts --only '${nameOf(spec)}': ${String(error).split('\n')[0]}`)
  }
}
console.log(`${cases.length} cases, ${accepted} with an accepted loss, ${failed} failed`)
process.exitCode = failed > 0 || cases.length === 0 ? 1 : 0
