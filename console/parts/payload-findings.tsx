// What payload validation has found: on a topic's page, and for the topics with recent findings on the overview.

import { countedSinceText, findingSentences, hasRecentFindings } from '#foundation/base/features/payload-findings.ts'
import type { TopicDetail } from '../api/types.ts'
import { href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { count, formatDateToSecond, pluralize } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { Panel } from './page.tsx'
import { UnknownNotice, WarningBanner } from './state.tsx'

const REFRESH_MS = { topic: 3000, overview: 15_000 }
const TOPICS_MAX = 5

const Warnings = ({ of }: { readonly of: readonly string[] }) => (
  <>
    {of.map((warning) => (
      <WarningBanner key={warning}>{warning}.</WarningBanner>
    ))}
  </>
)

const FINDINGS = 'the findings of payload validation'

export function PayloadPanel({ topic: { name: topic, configs } }: { readonly topic: TopicDetail }) {
  const { data, error } = useApiQuery(
    `payloads of ${topic}`,
    (api, signal) => api.get('/cluster/payloads', { topic }, signal),
    REFRESH_MS.topic,
  )
  // No node is asked about a topic that does not validate its payloads.
  if (data === undefined || data.nodes.length + data.missingNodes.length === 0) {
    return <UnknownNotice what={FINDINGS} error={error} />
  }
  const [found] = data.topics
  // The configs are empty for a user who may not describe them.
  const modes = (['key', 'value'] as const).flatMap((part) => {
    const mode = configs[`chronik.${part}.payload.validation`]
    return mode === undefined ? [] : `${mode} for ${part}s`
  })
  const links = { 'latest invalid record': found?.latestInvalid, 'latest unchecked batch': found?.latestSkipped }
  return (
    <Panel title="Payload validation" note={countedSinceText(data, formatDateToSecond)}>
      <UnknownNotice what={FINDINGS} error={error} />
      <Warnings of={data.warnings} />
      {modes.length > 0 && <p class="text">Mode: {modes.join(', ')}.</p>}
      <p class="text">
        With <code>warn</code>: {count(found?.valid ?? 0)} valid, {count(found?.invalid ?? 0)} invalid and{' '}
        {count(found?.skipped ?? 0)} unchecked records. With <code>reject</code>:{' '}
        {pluralize(found?.rejectedBatches ?? 0, 'rejected batch', 'rejected batches')}.
      </p>
      {found &&
        findingSentences(found, formatDateToSecond).map((sentence) => (
          <WarningBanner key={sentence}>{escapeInvisibleCharacters(sentence)}</WarningBanner>
        ))}
      {Object.entries(links).map(
        ([name, at]) =>
          at && (
            <p key={name} class="text">
              <a
                href={href(['messages', topic], {
                  partition: String(at.partition),
                  from: 'offset',
                  at: String(at.offset),
                })}
              >
                Show the {name}
              </a>
            </p>
          ),
      )}
    </Panel>
  )
}

export function TopicsWithFindings() {
  const { data, error } = useApiQuery(
    'payloads',
    (api, signal) => api.get('/cluster/payloads', {}, signal),
    REFRESH_MS.overview,
  )
  if (error !== undefined) return <UnknownNotice what={FINDINGS} error={error} />
  if (data === undefined || data.nodes.length + data.missingNodes.length === 0) return null
  const topics = data.topics.filter((found) => hasRecentFindings(found, Date.now()))
  return (
    <>
      <Warnings of={data.warnings} />
      {topics.length > 0 && (
        <div class="attention">
          <Panel title={`Payload validation has findings in ${pluralize(topics.length, 'topic')}`}>
            {topics.slice(0, TOPICS_MAX).map((found) => (
              <p key={found.topic}>
                <a href={href(['topics', found.topic])}>{found.topic}</a>:{' '}
                {escapeInvisibleCharacters(findingSentences(found, formatDateToSecond).join('; '))}
              </p>
            ))}
          </Panel>
        </div>
      )}
    </>
  )
}
