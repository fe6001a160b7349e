// Runs cron patterns in three time zones for a year on three simulated nodes, which are killed around the due times. The copies must
// have exactly the times that Python's cronsim computes. The clocks jump over the time in which nothing is due.
//   node verify/jobs/cron-year.ts [--seed 1] [--days 365]

import assert from 'node:assert/strict'
import { parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { installPythonPackages } from '../../harness/install/python.ts'
import { SCHEDULE_DUE_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { SIM_EPOCH_MS } from '#foundation/env/sim/sim-clock.ts'
import {
  JOBS,
  produceAll,
  readCopies,
  SCHEDULED,
  scheduleConfigs,
  scheduleWith,
} from '#node/server/testing/schedules.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'

/** Lord Howe Island is in the southern hemisphere, and changes its clocks by half an hour. */
const ZONES = ['Europe/Berlin', 'America/New_York', 'Australia/Lord_Howe']
/** The clocks change on Sundays between 1:00 and 3:00. */
const PATTERNS = ['15 2 * * *', '45 1,2 * * SUN', '*/30 1-2 * 3,4,10,11 SUN', '15 2 L * *', '15 2 13 * FRI']
const KILL_CHANCE = 0.04
const ORACLE = `
import itertools, json, sys
from datetime import datetime
from zoneinfo import ZoneInfo
from cronsim import CronSim
rules, start, end = json.loads(sys.argv[1])
def times(pattern, tz):
    every = (round(time.timestamp() * 1000) for time in CronSim(pattern, datetime.fromtimestamp(start / 1000, ZoneInfo(tz))))
    return list(itertools.takewhile(lambda ms: ms <= end, every))
print(json.dumps([times(rule['pattern'], rule['tz']) for rule in rules]))
`

const { values } = parseProgramArguments(import.meta.filename, {
  options: { seed: { type: 'string', default: '1' }, days: { type: 'string', default: '365' } },
})
const seed = wholeNumberOf('seed', values.seed)
const chance = new Prng(`cron year ${seed}`)
const rules = ZONES.flatMap((tz) => PATTERNS.map((pattern) => ({ id: `${pattern} in ${tz}`, pattern, tz })))
const startMs = SIM_EPOCH_MS + 61_000
const endMs = startMs + wholeNumberOf('days', values.days) * 86_400_000
const python = await installPythonPackages('cronsim', ['cronsim==2.9', 'tzdata'])
const { stdout } = await runOrThrow(python, ['-c', ORACLE, JSON.stringify([rules, startMs, endMs])])
const expected = JSON.parse(stdout.toString()) as number[][]

const cluster = await SimCluster.start({ seed })
await cluster.create(JOBS, { configs: { 'retention.ms': '-1' } })
await cluster.create(SCHEDULED, { configs: scheduleConfigs() })
const client = cluster.client()
const bounds = { 'repeat-start': startMs, 'repeat-end': endMs }
await cluster.settle(
  produceAll(
    client,
    ...rules.map(({ id, pattern, tz }) => scheduleWith(id, { 'repeat-pattern': pattern, 'repeat-tz': tz, ...bounds })),
  ),
)

/** Null once all schedules have ended. */
async function nextDueMs(): Promise<number | null> {
  return (await cluster.settle(listSchedules(client, SCHEDULED, { limit: 0 }), 60_000)).partitions[0]!.oldestDueMs
}

let kills = 0
for (let dueMs = await nextDueMs(); dueMs !== null;) {
  // A leader looks at its clock once a second.
  for (const id of cluster.ids)
    cluster.host(id).skewMs = Math.round(dueMs - 1100 - SIM_EPOCH_MS - cluster.simulation.nowMs)
  await cluster.pass(1100 + chance.below(8))
  if (chance.chance(KILL_CHANCE)) {
    const victims = chance.chance(0.2)
      ? cluster.ids
      : [cluster.leaderOf(chance.pick([SCHEDULED, SCHEDULED, JOBS])) ?? 1]
    for (const id of victims) cluster.kill(id)
    await cluster.boot(...victims)
    kills++
  }
  const [lastMs, sinceMs]: [number, number] = [dueMs, cluster.simulation.nowMs]
  while (dueMs === lastMs) {
    assert.ok(
      cluster.simulation.nowMs - sinceMs < 60_000,
      `seed ${seed}: the schedule due at ${lastMs} is not delivered`,
    )
    await cluster.pass(50)
    dueMs = await nextDueMs()
  }
}

const copies = await cluster.settle(readCopies(client), 60_000)
const isoOf = (ms: number): string => new Date(ms).toISOString()
const actual = copies.map(({ value, headers, timestampMs }) => {
  const dueMs = Number(headers[SCHEDULE_DUE_HEADER])
  assert.ok(timestampMs >= dueMs, `seed ${seed}: ${value} was early at ${isoOf(timestampMs)}`)
  return `${value} at ${isoOf(dueMs)}`
})
const wanted = new Set(rules.flatMap(({ id }, i) => expected[i]!.map((ms) => `${id} at ${isoOf(ms)}`)))
const excess = actual.filter((one) => !wanted.delete(one))
assert.deepEqual({ seed, missing: [...wanted], excess }, { seed, missing: [], excess: [] })
console.log(
  `${copies.length} occurrences of ${rules.length} schedules across ${kills} kills: each once, at cronsim's time`,
)
