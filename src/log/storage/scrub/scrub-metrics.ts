// The metrics of the scrub.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { ScrubSettings } from './scrub-schedule.ts'
import { SCRUB_FINDING_KINDS } from '#foundation/base/features/scrub-terms.ts'
import type { Scrubber, ScrubberOptions } from './scrubber.ts'

export function declareScrubCounters(metrics: Metrics): Pick<ScrubberOptions, 'onVerified' | 'onFinding'> {
  const bytes = metrics.counter({
    name: 'chronik_scrub_verified_bytes_total',
    help: 'Bytes of segments that scrubs have verified',
  })
  const findings = metrics.counters({
    name: 'chronik_scrub_findings_total',
    help: 'Damaged files that scrubs have found, whether or not they were repaired',
    labels: ['kind'],
  })
  // Start every series at 0, or `increase` would miss its first finding.
  for (const kind of SCRUB_FINDING_KINDS) findings.of(kind)
  return { onVerified: (amount) => bytes.add(amount), onFinding: (kind) => findings.of(kind).add() }
}

export function declareScrubGauges(metrics: Metrics, scrubber: Scrubber, settings: () => ScrubSettings): void {
  const read = (name: string, help: string, value: () => number | undefined): void =>
    metrics.read('gauge', { name, help }, value)
  read('chronik_scrub_progress_ratio', 'The share of the running scrub pass that is done; 1 if none is running', () => {
    const pass = scrubber.report?.running ?? undefined
    return pass === undefined ? 1 : pass.verifiedBytes / Math.max(1, pass.totalBytes)
  })
  read(
    'chronik_scrub_last_pass_age_seconds',
    'Time since the last complete scrub pass, or since scrubbing began; absent for up to a minute after startup',
    () => scrubber.report && scrubber.report.ageMs / 1000,
  )
  read(
    'chronik_scrub_interval_seconds',
    'The time in which this node should verify all of its data; 0 if scheduled scrubs are off',
    () => (settings().intervalMs ?? 0) / 1000,
  )
  read(
    'chronik_scrub_unrepaired_files',
    'Files that a scrub could not verify or repair, apart from the damaged segments that chronik_damaged_logs counts',
    () => scrubber.unrepairedFiles.length,
  )
}
