// Bugs that the simulated days must find, each with a seed that does, and that has no problem without the bug.

import type { Edit } from '../planting.ts'

interface Bug {
  readonly seed: number
  /** How much of the seed's days to run. */
  readonly hours: number
  readonly edits: readonly Edit[]
  readonly symptom: RegExp
}

const bug = (
  when: Pick<Bug, 'seed' | 'hours'>,
  symptom: RegExp,
  ...edits: (readonly [file: string, from: string, to: string])[]
): Bug => ({ ...when, symptom, edits: edits.map(([file, from, to]) => ({ file, from, to })) })

const SILENCE = /no alert fires|has resolved|is ok during/

export const BUGS: Readonly<Record<string, Bug>> = {
  'jump-is-not-counted': bug({ seed: 23, hours: 10 }, /auto.offset.reset has skipped/, [
    'missed-records.ts',
    'offset > start',
    'false',
  ]),
  'backup-hides-a-late-start': bug({ seed: 19, hours: 3 }, /auto.offset.reset has skipped/, [
    'backlog-reader.ts',
    'isDetailed && wantsFirstFetches',
    'false',
  ]),
  'reset-is-an-accident': bug({ seed: 222, hours: 2 }, /reset has (not )?skipped/, [
    'missed-records.ts',
    "by: 'reset'",
    "by: 'auto.offset.reset'",
  ]),
  'committed-record-is-the-blocker': bug({ seed: 129, hours: 5 }, /not among the suspects/, [
    'group-progress.ts',
    'row.committed - 1',
    'row.committed',
  ]),
  'incident-becomes-usual': bug({ seed: 51, hours: 5 }, SILENCE, [
    'partition-tracker.ts',
    'state.stallMs >= allowedMs',
    'false',
  ]),
  'outages-become-a-schedule': bug({ seed: 8, hours: 24 }, SILENCE, ['habits.ts', 'slower: 5', 'slower: 2']),
  'restart-forgets': bug({ seed: 136, hours: 7 }, /lag in time|chart/, [
    'group-tracker.ts',
    'source.progress.get(group.groupId)',
    'undefined',
  ]),
  'unknown-resolves-alerts': bug({ seed: 136, hours: 7 }, SILENCE, [
    'alerts.yaml',
    'last_over_time(chronik_group_status[5m])',
    'chronik_group_status',
  ]),
  'forecast-by-average-rate': bug({ seed: 275, hours: 12 }, /was promised|without a warning/, [
    'growth-curve.ts',
    'if (total <= 0) return Infinity',
    'return total <= 0 ? Infinity : (bytes * (curve.at(-2) - curve[0])) / total',
  ]),
  'forecast-ignores-larger-records': bug({ seed: 397, hours: 11 }, /was promised/, [
    'retention-forecast.ts',
    'bytes / bytesPerSecond',
    'Infinity',
  ]),
  'tiered-listing-goes-stale': bug({ seed: 23, hours: 9 }, /was promised/, [
    'retention-forecast.ts',
    'prefix.bytesAfter + sinceListing',
    'prefix.bytesAfter',
  ]),
  'trend-needs-consecutive-rises': bug({ seed: 127, hours: 8 }, /no alert fires/, [
    'lag-trend.ts',
    'higherPeaks >= PEAKS.min',
    'false',
  ]),
  'only-members-can-stop': bug({ seed: 298, hours: 5 }, /no alert fires/, [
    'alerts.yaml',
    'or last_over_time(chronik_group_status{status=~"ok|behind"}[1h])',
    '',
  ]),
  'left-topic-is-stopped': bug({ seed: 207, hours: 26 }, /false alarm/, [
    'topic-tracker.ts',
    'state.isUnsubscribed = true',
    'void 0',
  ]),
  'leaving-restarts-the-wait': bug({ seed: 129, hours: 5 }, SILENCE, [
    'alerts.yaml',
    'max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStuck"})',
    'max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStuck", alertstate="firing"})',
  ]),
  'failed-jobs-are-progress': bug({ seed: 92, hours: 5 }, SILENCE, [
    'topic-tracker.ts',
    'failures >= FAILING.jobsMin',
    'false',
  ]),
  'crash-loop-needs-an-offset': bug({ seed: 7, hours: 1 }, /no alert fires/, [
    'crash-loop.ts',
    'loop.departures >= DEPARTURES_MIN',
    'false',
  ]),
}
