// The result table of `chronik chaos sick-node`, with one row for each sickness: an injected gray failure, such as a
// hung disk or slow links. The text report and `report.html` both show it. Its times say how long it took until the
// node was demoted, a new client was served, and the oldest records (the backlog) were read.

import type { SicknessResult } from '../report-data.ts'
import { formatPreciseDuration } from './words.ts'

export const SICKNESS_COLUMNS = [
  'Sickness',
  'node',
  'demoted',
  'p99 before',
  'p99',
  'limit',
  'new client',
  'backlog',
  'recovered',
] as const

export function sicknessRow(result: SicknessResult): string[] {
  const { sickness, node, demotedMs, healthyP99Ms, p99Ms, limitMs, newClientMs, backlogMs, recoveredMs } = result
  const times = [demotedMs, healthyP99Ms, p99Ms, limitMs, newClientMs, backlogMs, recoveredMs]
  return [sickness, String(node), ...times.map((ms) => (ms === null ? '–' : formatPreciseDuration(ms)))]
}

export function describeNamedCauses({ sickness, node, causes }: SicknessResult): string {
  return `${sickness}: the status of node ${node} named ${causes.length === 0 ? 'no cause' : causes.join(', ')}`
}
