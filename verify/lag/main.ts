// Runs `healthy-hour.ts` for `--seeds` seeds, beginning with `--from`. With `--bugs`, it plants each bug below in a
// process of its own, and fails unless the hour finds it.

import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { plant } from './planting.ts'

const BUGS: Readonly<Record<string, { file: string; from: string; to: string; symptom: RegExp }>> = {
  'markers-are-records': {
    file: 'backlog-reader.ts',
    from: 'this.#backlogOf(partition, probe, found)',
    to: 'this.#backlogOf(partition, probe, probe.offset < 0 ? found : { next: probe.offset })',
    symptom: /transactional is stuck/,
  },
  'ignores-commit-interval': { file: 'habits.ts', from: '3 * usualMs', to: '0', symptom: /rare is stuck/ },
  'guesses-after-failover': {
    file: 'group-tracker.ts',
    from: 'group.rebalances.isInherited',
    to: 'false',
    symptom: /rare is stuck|restarting is stopped/,
  },
  'restart-is-a-stop': {
    file: 'topic-tracker.ts',
    from: 'RESTART_MS = 30_000',
    to: 'RESTART_MS = 0',
    symptom: /restarting is stopped/,
  },
  'burst-is-growth': {
    file: 'partition-tracker.ts',
    from: 'isGrowing(state.trend)',
    to: 'true',
    symptom: /(bursty|share) is behind/,
  },
  'old-timestamps-warn': {
    file: 'partition-tracker.ts',
    from: 'if (isStill || isMissing)',
    to: 'if (true)',
    symptom: /backfill is at risk/,
  },
}

const { values } = parseArgs({
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '1' },
    bugs: { type: 'boolean' },
    plant: { type: 'string' },
  },
})

if (values.bugs === true) {
  for (const name of Object.keys(BUGS)) {
    await runOrThrow(process.execPath, [import.meta.filename, '--plant', name], { timeoutMs: 600_000 })
    console.log(`found ${name}`)
  }
} else if (values.plant === undefined) {
  const { runHealthyHour } = await import('./healthy-hour.ts')
  const [from, count] = [Number(values.from), Number(values.seeds)]
  assert.ok(Number.isInteger(from) && count >= 1, '--from and --seeds take whole numbers')
  for (let seed = from; seed < from + count; seed++) {
    console.log(`node verify/lag/main.ts --from ${seed}`)
    console.log(`  no alarm in ${await runHealthyHour(seed)} verdicts`)
  }
} else {
  const { file, from, to, symptom } = BUGS[values.plant] ?? assert.fail(`the bugs are ${Object.keys(BUGS).join(', ')}`)
  plant([{ file: `lag/${file}`, from, to }])
  const { runHealthyHour } = await import('./healthy-hour.ts')
  await assert.rejects(runHealthyHour(1), symptom)
}
