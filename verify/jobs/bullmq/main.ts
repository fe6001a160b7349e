// Makes seeded sequences of calls to `chronik/queue` with `compatibility: 'bullmq'`, and to BullMQ on Debian's Redis. Both must run the
// same jobs at the same times and return the same results, unless Chronik refuses the call or `listed.ts` has the difference.
//   node verify/jobs/bullmq/main.ts [--seed FIRST] [--seeds 300]

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { inspect, isDeepStrictEqual } from 'node:util'
import { parseProgramArguments, wholeNumberOf } from '../../../harness/command-line.ts'
import { ROOT } from '../../../harness/paths.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { SIM_EPOCH_MS } from '#foundation/env/sim/sim-clock.ts'
import { refuseAmbiguousPattern } from '#clients/queue/bullmq-meanings.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { sentPatternOf } from '#foundation/base/features/cron-days.ts'
import { CronTimes } from '#kafka/schedule/cron-times.ts'
import { InvalidScheduleError } from '#kafka/schedule/schedule-headers.ts'
import { BULLMQ, BullMqServer, BullMqSide } from './bullmq-side.ts'
import { type Call, patternOf, sequenceOf, type Step, STEPS_MAX } from './calls.ts'
import { ChronikSide, SharedNode } from './chronik-side.ts'
import { LISTED, type ListedDifference } from './listed.ts'
import { checkMembers } from './members.ts'
import { FIRST_STEP_MS, STEP_MS, TIME_ZONE } from './side.ts'

/** After the last call, this many seconds let the remaining jobs run. */
const LAST_WAIT = 9
const PATTERNS_PER_SEED = 3
/** The sequences that run without the option, to show that the comparison finds differences. */
const CANARIES = 3
const SEQUENCES_PER_NODE = 25
/** Every sequence starts at this time, so that its seed alone repeats it. */
const START_MS = SIM_EPOCH_MS + 10_000

const { values } = parseProgramArguments(import.meta.filename, {
  options: { seed: { type: 'string', default: '1' }, seeds: { type: 'string', default: '300' } },
})
const [firstSeed, seeds] = [wholeNumberOf('--seed', values.seed), wholeNumberOf('--seeds', values.seeds)]
process.env['TZ'] = TIME_ZONE
const counts = new Map<string, number>()
const count = (what: string, times = 1): void => void counts.set(what, (counts.get(what) ?? 0) + times)
const server = await BullMqServer.start()
const cron = new CronTimes()

interface Comparison {
  readonly steps: readonly Step[]
  readonly listed: readonly ListedDifference[]
  readonly compatibility: 'bullmq' | undefined
  readonly count?: typeof count
}

const isRefusal = (error: unknown): boolean =>
  error instanceof TypeError || (error instanceof QueueError && ['refused', 'unsupported'].includes(error.code))
const shown = (value: unknown): string => inspect(value, { depth: 9, breakLength: 200, compact: 9 })

async function compareAll(comparisons: readonly Comparison[]): Promise<(string | undefined)[]> {
  const node = await SharedNode.start()
  await server.redis.flushall()
  return node.runAll(
    comparisons.map((one, i) => async () => {
      const chronik = new ChronikSide(node.env, `queue-${i}`, one.compatibility)
      const bullMq = new BullMqSide(server, `queue-${i}`, START_MS)
      await node.simulate(chronik.warmUp())
      const difference = await compare(one, node, chronik, bullMq)
      await bullMq.close()
      await node.simulate(chronik.close())
      return difference
    }),
  )
}

/**
 * Returns the first difference, with the calls before it. Each step has a phase of its own within the second, so no job is due at
 * the moment of a call.
 */
async function compare(
  { steps, listed, count: note }: Comparison,
  node: SharedNode,
  chronik: ChronikSide,
  bullMq: BullMqSide,
): Promise<string | undefined> {
  assert.ok(steps.length <= STEPS_MAX)
  let secondMs = START_MS
  const made: (Call | undefined)[] = []
  const trace: string[] = []
  const differ = (what: string, ours: unknown, theirs: unknown): string =>
    [...trace, `${what} differ`, `  Chronik: ${shown(ours)}`, `  BullMQ:  ${shown(theirs)}`].join('\n')
  const whyLeftOut = async (call: Call): Promise<string | undefined> => {
    for (const one of listed) if (await one.applies(call, bullMq, made)) return `left out: ${one.inManual}`
    return undefined
  }
  for (const [step, { wait, call }] of [...steps, { wait: LAST_WAIT, call: undefined }].entries()) {
    const nowMs = (secondMs += 1000 * wait) + FIRST_STEP_MS + step * STEP_MS
    await node.advanceTo(nowMs)
    await bullMq.inTurn(() => bullMq.advanceTo(nowMs))
    const events = [chronik.observer.take(), bullMq.observer.take()] as const
    if (!isDeepStrictEqual(...events)) return differ(`the events until ${nowMs}`, ...events)
    note?.('events of jobs', events[0].length)
    if (call === undefined) break
    let outcome = await bullMq.inTurn(() => whyLeftOut(call))
    if (outcome === undefined) {
      const ours = await node
        .simulate(chronik.observer.perform(chronik.calls, call, step, nowMs))
        .catch((error: unknown) => {
          if (!isRefusal(error)) throw error
          outcome = `refused: ${(error as Error).message.replaceAll(/\d+/g, 'N').slice(0, 100)}`
        })
      const theirs =
        outcome ?? (await bullMq.inTurn(() => bullMq.observer.perform(bullMq.calls, call, step, nowMs)).catch(String))
      if (outcome === undefined && !isDeepStrictEqual(ours, theirs))
        return differ(`the results of ${shown(call)} at ${nowMs}`, ours, theirs)
    }
    made.push(outcome === undefined ? call : undefined)
    trace.push(`${step} at ${nowMs}: ${shown(call)} ${outcome ?? ''}`)
    note?.(outcome ?? 'calls to both')
  }
  return undefined
}

/** A pattern that Chronik refuses is not compared. */
function comparePattern(chance: Prng): string | undefined {
  const [pattern, afterMs] = [patternOf(chance), 1_800_000_000_000 + 1000 * chance.below(400 * 86_400)]
  let times: readonly (number | undefined)[]
  try {
    refuseAmbiguousPattern(pattern)
    times = [
      cron.next(sentPatternOf(pattern, true).pattern, undefined, afterMs),
      server.library.defaultRepeatStrategy(afterMs, { pattern, tz: 'UTC' }),
    ]
  } catch (error) {
    if (!(error instanceof InvalidScheduleError || error instanceof TypeError)) throw error
    return undefined
  }
  if (times[0] === Infinity || times[1] === undefined) return undefined
  count('cron patterns')
  const [after, ours, theirs] = [afterMs, ...times].map((ms) => new Date(ms!).toUTCString())
  return ours === theirs ? undefined : `after ${after}, "${pattern}" is due ${ours}, but in BullMQ ${theirs}`
}

const stepsOf = (seed: number): Step[] => sequenceOf(new Prng(`bullmq ${seed}`))

/** Returns the number of seeds with a difference. */
async function search(): Promise<number> {
  let failures = 0
  for (let from = firstSeed; from < firstSeed + seeds; from += SEQUENCES_PER_NODE) {
    const some = Array.from({ length: Math.min(SEQUENCES_PER_NODE, firstSeed + seeds - from) }, (_, i) => from + i)
    const results = await compareAll(
      some.map((seed) => ({ steps: stepsOf(seed), listed: LISTED, compatibility: 'bullmq', count })),
    )
    for (const [i, seed] of some.entries()) {
      const chance = new Prng(`patterns ${seed}`)
      const found = [results[i], ...Array.from({ length: PATTERNS_PER_SEED }, () => comparePattern(chance))].filter(
        Boolean,
      )
      if (found.length === 0) continue
      failures++
      console.log(`${found.join('\n')}\nto repeat: node verify/jobs/bullmq/main.ts --seed ${seed} --seeds 1\n`)
    }
  }
  return failures
}

async function checkTheCheck(): Promise<void> {
  const manual = readFileSync(path.join(ROOT, 'docs/guides/jobs.md'), 'utf8')
  const results = await compareAll([
    ...LISTED.map(({ example }) => ({ steps: example, listed: [], compatibility: 'bullmq' as const })),
    ...Array.from({ length: CANARIES }, (_, i) => ({
      steps: stepsOf(i + 1),
      listed: LISTED,
      compatibility: undefined,
    })),
  ])
  for (const [i, { inManual }] of LISTED.entries()) {
    assert.ok(results[i], `no longer differs: ${inManual}`)
    assert.ok(manual.includes(inManual), `the manual does not say: ${inManual}`)
  }
  assert.ok(results.slice(LISTED.length).some(Boolean), 'without the option, the comparison finds no difference either')
}

try {
  console.log(await checkMembers())
  const failures = await search()
  for (const what of [...counts.keys()].toSorted()) console.log(`${String(counts.get(what)).padStart(6)} ${what}`)
  console.log(`${seeds} sequences against ${BULLMQ}: ${failures} with an unlisted difference`)
  if (seeds > 1) await checkTheCheck()
  process.exitCode = failures === 0 ? 0 : 1
} finally {
  await server.stop()
}
