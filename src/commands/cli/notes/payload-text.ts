// What `cluster status` and `topic describe` say about the findings of payload validation.

import {
  countedSinceText,
  findingSentences,
  hasRecentFindings,
  type PayloadReport,
} from '#foundation/base/features/payload-findings.ts'
import { isoTimeOf } from '#foundation/objects/iso-time.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'

const TOPICS_SHOWN = 5

const timeText = (atMs: number): string => isoTimeOf(atMs).replace(/\.\d+Z$/, 'Z')

/** Empty unless a topic has recent findings, or some are missing. */
export function clusterPayloadLines(report: PayloadReport, nowMs: number): string[] {
  const recent = report.topics.filter((found) => hasRecentFindings(found, nowMs))
  const more = recent.length - TOPICS_SHOWN
  return [
    ...recent
      .slice(0, TOPICS_SHOWN)
      .flatMap((found) => findingSentences(found, timeText).map((text) => `Payloads of topic ${found.topic}: ${text}`)),
    ...(more > 0 ? [`Payload validation has findings in ${plural(more, 'more topic')}; see --json`] : []),
    ...report.warnings,
  ].map(escapeControlCharacters)
}

export function topicPayloadLines(report: PayloadReport): string[] {
  const [found] = report.topics
  const { valid = 0, invalid = 0, skipped = 0, rejectedBatches = 0 } = found ?? {}
  const counts = [
    ...(valid + invalid + skipped > 0 ? [`${valid} valid, ${invalid} invalid, ${skipped} unchecked`] : []),
    ...(rejectedBatches > 0 ? [`${rejectedBatches} ${rejectedBatches === 1 ? 'batch' : 'batches'} rejected`] : []),
  ]
  return [
    `${counts.join('; ') || 'no record counted yet'} (${countedSinceText(report, timeText)})`,
    ...(found === undefined ? [] : findingSentences(found, timeText)),
    ...report.warnings,
  ].map((line, i) => `${i === 0 ? 'payloads' : '        '}  ${escapeControlCharacters(line)}`)
}
