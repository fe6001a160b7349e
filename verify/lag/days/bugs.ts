// Bugs that the simulated days must find, each with a seed that does.

import type { Edit } from '../planting.ts'

interface Bug {
  readonly seed: number
  readonly edits: readonly Edit[]
  readonly symptom: RegExp
}

const bug = (seed: number, symptom: RegExp, ...edits: (readonly [file: string, from: string, to: string])[]): Bug => ({
  seed,
  symptom,
  edits: edits.map(([file, from, to]) => ({ file, from, to })),
})

const SILENCE = /no alert fires|has resolved|is ok during/

export const BUGS: Readonly<Record<string, Bug>> = {
  'jump-is-not-counted': bug(1, /auto.offset.reset has skipped/, ['missed-records.ts', 'offset > start', 'false']),
  'reset-is-an-accident': bug(1, /reset has (not )?skipped/, [
    'missed-records.ts',
    "by: 'reset'",
    "by: 'auto.offset.reset'",
  ]),
  'committed-record-is-the-blocker': bug(1, /not among the suspects/, [
    'group-progress.ts',
    'row.committed - 1',
    'row.committed',
  ]),
  'incident-becomes-usual': bug(1, SILENCE, ['partition-tracker.ts', 'state.stallMs >= allowedMs', 'false']),
  'restart-forgets': bug(1, /lag in time|chart/, [
    'group-tracker.ts',
    'source.progress.get(group.groupId)',
    'undefined',
  ]),
  'unknown-resolves-alerts': bug(1, SILENCE, [
    'alerts.yaml',
    'last_over_time(chronik_group_status[5m])',
    'chronik_group_status',
  ]),
  'forecast-by-average-rate': bug(1, /was promised|without a warning/, [
    'growth-curve.ts',
    'if (total <= 0) return Infinity',
    'return total <= 0 ? Infinity : (bytes * (curve.at(-2) - curve[0])) / total',
  ]),
  'forecast-ignores-larger-records': bug(1, /was promised/, [
    'retention-forecast.ts',
    'bytes / bytesPerSecond',
    'Infinity',
  ]),
  'tiered-listing-goes-stale': bug(1, /was promised/, [
    'retention-forecast.ts',
    'prefix.bytesAfter + sinceListing',
    'prefix.bytesAfter',
  ]),
  'trend-needs-consecutive-rises': bug(1, /no alert fires/, ['lag-trend.ts', 'higherPeaks >= PEAKS.min', 'false']),
  'only-members-can-stop': bug(1, /no alert fires/, [
    'alerts.yaml',
    'or last_over_time(chronik_group_status{status=~"ok|behind"}[1h])',
    '',
  ]),
  'left-topic-is-stopped': bug(1, /false alarm/, ['topic-tracker.ts', 'state.isUnsubscribed = true', 'void 0']),
  'leaving-restarts-the-wait': bug(1, SILENCE, [
    'alerts.yaml',
    'max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStuck"})',
    'max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStuck", alertstate="firing"})',
  ]),
  'failed-jobs-are-progress': bug(1, SILENCE, ['topic-tracker.ts', 'failures >= FAILING.jobsMin', 'false']),
  'crash-loop-needs-an-offset': bug(1, /no alert fires/, [
    'crash-loop.ts',
    'loop.departures >= DEPARTURES_MIN',
    'false',
  ]),
}
