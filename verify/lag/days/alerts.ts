// Has promtool evaluate the shipped alert rules about groups on recorded series. Further rules compare the alerts with
// each group's duty, so that one query at the end finds the first breach of each kind.

import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parse } from 'yaml'
import { run } from '#commands/testbed/processes/process.ts'
import { Duty } from './judge.ts'
import { type Outcome, SCRAPE_INTERVAL, timeText } from './run-days.ts'

export const RULES_FILE = path.join(import.meta.dirname, '../../../ops/prometheus/alerts.yaml')

const FIRING = 'ALERTS{alertstate="firing"}'
const OF_PROGRESS =
  'ALERTS{alertstate="firing",alertname=~"ChronikConsumer(Stuck|Stopped|Behind|MissedRecords|SkippedRecords)"}'
const OF_STANDSTILL = 'ALERTS{alertstate="firing",alertname=~"ChronikConsumer(Stuck|Stopped)"}'
const BREACHES: Readonly<Record<string, string>> = {
  'no alert fires': `duty == ${Duty.fire} unless on (group) ${OF_PROGRESS}`,
  'a false alarm': `${FIRING} and on (group) duty == ${Duty.silent}`,
  'an alert has resolved': `(${OF_STANDSTILL} offset ${SCRAPE_INTERVAL}s unless ${OF_STANDSTILL})
    and on (group) duty > 0 and on (group) duty offset ${SCRAPE_INTERVAL}s > 0 unless on (group) is_slow`,
}

/** Returns the breaches. */
export async function checkAlerts(series: Outcome['series'], rulesText: string, end: number): Promise<string[]> {
  const shipped = parse(rulesText) as { groups: { rules: { alert: string }[] }[] }
  const rules = [
    ...shipped.groups.flatMap((group) => group.rules).filter(({ alert }) => alert.startsWith('ChronikConsumer')),
    ...Object.entries(BREACHES).map(([kind, breaches]) => ({
      record: 'breach',
      expr: `(count by (group, alertname) (${breaches}) > bool 0) * time()`,
      labels: { kind },
    })),
  ]
  const test = {
    interval: `${SCRAPE_INTERVAL}s`,
    input_series: Array.from(series, ([name, values]) => ({ series: name, values: valuesText(values) })),
    promql_expr_test: [
      // The second series shows that the query's result was read.
      { expr: `min_over_time(breach[${end}s]) or vector(1)`, eval_time: `${end - SCRAPE_INTERVAL}s`, exp_samples: [] },
    ],
  }
  const directory = await mkdtemp(path.join(tmpdir(), 'chronik-days-'))
  try {
    await writeFile(path.join(directory, 'rules.json'), JSON.stringify({ groups: [{ name: 'groups', rules }] }))
    const tests = { rule_files: ['rules.json'], evaluation_interval: test.interval, tests: [test] }
    await writeFile(path.join(directory, 'test.json'), JSON.stringify(tests))
    const { stdout, stderr } = await run('promtool', ['test', 'rules', 'test.json'], {
      cwd: directory,
      // Most of promtool's time would go into garbage collection.
      env: { GOGC: '400' },
      timeoutMs: 3_600_000,
    })
    const result = /got:(.*)/s.exec(stdout + stderr)?.[1]?.replaceAll('\\"', '"') ?? assert.fail(stdout + stderr)
    assert.match(result, /\{\} 1E\+00/)
    return Array.from(result.matchAll(/\{([^}]+)\} ([\d.E+]+)/g), ([, labels, at]) => {
      const label = (name: string): string => new RegExp(`${name}="([^"]*)"`).exec(labels!)?.[1] ?? ''
      return `${label('group')} at ${timeText(Number(at))}: ${label('kind')} ${label('alertname')}`.trim()
    })
  } finally {
    await rm(directory, { recursive: true })
  }
}

/** In promtool's notation. A series that disappears is marked stale, as after a real scrape. */
function valuesText(values: readonly (number | undefined)[]): string {
  const words: string[] = []
  for (let at = 0, end = 1; at <= values.length; at = end++) {
    while (end < values.length && values[end] === values[at]) end++
    if (values[at] !== undefined) words.push(end - at === 1 ? String(values[at]) : `${values[at]}+0x${end - at - 1}`)
    else words.push(end - at === 1 ? 'stale' : `stale _x${end - at - 1}`)
  }
  return words.join(' ')
}
