// Times what users call (commands, SQL and the HTTP API) on one node, each beside a peer, on a small and a large input.
//   npm run build; node bench/interfaces.ts [ROW…] [--records 1000000] [--only small|large] [--rounds 3] [--cpu-prof DIR] [--list]
// Chronik and its peer take turns, after one unmeasured round. Times are medians, and a ratio above 1 means that Chronik is faster.
// Every result is checked. --cpu-prof writes profiles of the node and of the commands.

import { parseProgramArguments, choiceOf, exitOnUsageError } from '../harness/command-line.ts'
import { install } from '../harness/install/provide.ts'
import { median } from './figures.ts'
import { commandRows } from './interfaces/command-rows.ts'
import { consoleRow } from './interfaces/console-row.ts'
import { copyRows } from './interfaces/copy-rows.ts'
import { inputRows } from './interfaces/input-rows.ts'
import { postRows } from './interfaces/post-rows.ts'
import { queueRows } from './interfaces/queue-rows.ts'
import { readingRows } from './interfaces/reading-rows.ts'
import { InterfaceRig } from './interfaces/rig.ts'
import type { InterfaceRow, RoundCost } from './interfaces/row.ts'
import { formatMachineStatus } from './machine.ts'

const ROWS: readonly InterfaceRow[] = [
  ...commandRows,
  ...postRows,
  ...readingRows,
  ...inputRows,
  ...queueRows,
  ...copyRows,
  consoleRow,
]
const SMALL_RECORDS = 100
/** Short rounds vary more, and cost little. */
const SHORT_ROUND_SECONDS = 0.5
const SHORT_ROUNDS_FACTOR = 3

const { values: options, positionals } = parseProgramArguments(import.meta.filename, {
  allowPositionals: true,
  options: {
    records: { type: 'string', default: '1000000' },
    only: { type: 'string' },
    rounds: { type: 'string', default: '3' },
    'cpu-prof': { type: 'string' },
    list: { type: 'boolean', default: false },
  },
})
const names = ROWS.map(({ name }) => name)
const [chosen, only] = exitOnUsageError(() => [
  positionals.map((name) => choiceOf('row', name, names)),
  options.only === undefined ? undefined : choiceOf('only', options.only, ['small', 'large']),
])

function recordCountsOf({ largeRecordsMax = Infinity, hasOneSize }: InterfaceRow): number[] {
  const large = Math.min(Number(options.records), largeRecordsMax)
  if (hasOneSize === true) return [large]
  return [...(only === 'large' ? [] : [SMALL_RECORDS]), ...(only === 'small' ? [] : [large])]
}

async function measureRow(rig: InterfaceRig, row: InterfaceRow, records: number): Promise<string[]> {
  await using contest = await row.prepare(rig, records)
  const [ours, theirs]: [RoundCost[], RoundCost[]] = [[], []]
  const warmup = Math.max((await contest.chronik()).seconds, (await contest.peer()).seconds)
  const rounds = Number(options.rounds) * (warmup < SHORT_ROUND_SECONDS ? SHORT_ROUNDS_FACTOR : 1)
  for (let round = 0; round < rounds; round++) {
    ours.push(await contest.chronik())
    theirs.push(await contest.peer())
  }
  const medianOf = (costs: RoundCost[], figure: keyof RoundCost): number => median(costs.map((cost) => cost[figure]))
  const cpuOf = (costs: RoundCost[]): string =>
    `${medianOf(costs, 'clientCpuSeconds').toFixed(2)} + ${medianOf(costs, 'serverCpuSeconds').toFixed(2)}`
  const [seconds, peerSeconds] = [medianOf(ours, 'seconds'), medianOf(theirs, 'seconds')]
  const times = [seconds.toFixed(3), peerSeconds.toFixed(3), (peerSeconds / seconds).toFixed(2)]
  return [row.title, row.peer, records.toLocaleString('en'), ...times, cpuOf(ours), cpuOf(theirs)]
}

if (options.list) {
  for (const { name, title, peer } of ROWS) console.log(`${name.padEnd(20)}${title}, beside ${peer}`)
} else {
  await install('kcat')
  await using rig = await InterfaceRig.start(options['cpu-prof'])
  console.log(formatMachineStatus())
  console.log(
    "| Interface | Peer | Records | Seconds | Peer's seconds | Ratio | CPU seconds: client + server | Peer's |",
  )
  console.log(`|---|---|${'--:|'.repeat(6)}`)
  for (const row of ROWS.filter(({ name }) => chosen.length === 0 || chosen.includes(name))) {
    for (const records of recordCountsOf(row)) console.log(`| ${(await measureRow(rig, row, records)).join(' | ')} |`)
  }
}
