// One subject of the schema registry: a version's schema, and how it differs from another version.

import { type SchemaVersion, subjectSegment } from '../api/registry.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { QueryResultView } from '../parts/state.tsx'
import { lineDiff } from '../words/line-diff.ts'
import { indentedJson } from '../words/pretty-json.ts'
import type { ViewProps } from './views.ts'

export const SCHEMA_TYPE_NAMES = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' } as const

const REFRESH_MS = 10_000
const NO_COMPARISON = 'none'
const DIFF_ELEMENTS = { same: 'span', added: 'ins', removed: 'del' } as const

export function Subject({ subject, query }: { readonly subject: string } & Pick<ViewProps, 'query'>) {
  const versions = useApiQuery(
    `versions ${subject}`,
    (api, signal) => api.registry<number[]>(`/subjects/${subjectSegment(subject)}/versions`, {}, signal),
    REFRESH_MS,
  )
  const choose = (changed: Record<string, string>): void => changeQuery(['schemas', subject], changed)
  return (
    <Page title={subject} above={{ name: 'Schemas', href: href(['schemas']) }}>
      <QueryResultView answer={versions}>
        {(all) => {
          const version = Number(query['version'] ?? all.at(-1))
          const previous = all.findLast((one) => one < version) ?? NO_COMPARISON
          const against = query['against'] ?? String(previous)
          const newestFirst = all.toReversed()
          return (
            <>
              <div class="tools">
                <select
                  aria-label="Version"
                  value={version}
                  onChange={(event) => choose({ version: event.currentTarget.value, against: '' })}
                >
                  {!all.includes(version) && <option value={version}>Version {version} (deleted)</option>}
                  {newestFirst.map((one) => (
                    <option key={one} value={one}>
                      Version {one}
                    </option>
                  ))}
                </select>
                <select
                  aria-label="Compare with"
                  value={against}
                  onChange={(event) => choose({ against: event.currentTarget.value })}
                >
                  <option value={NO_COMPARISON}>No comparison</option>
                  {newestFirst
                    .filter((one) => one !== version)
                    .map((one) => (
                      <option key={one} value={one}>
                        Compared with version {one}
                      </option>
                    ))}
                </select>
                <Compatibility subject={subject} />
              </div>
              <Version
                subject={subject}
                version={version}
                against={against === NO_COMPARISON ? version : Number(against)}
              />
            </>
          )
        }}
      </QueryResultView>
    </Page>
  )
}

/** Shows the subject's compatibility level. Reading the level needs the DescribeConfigs permission, which the user may lack. */
function Compatibility({ subject }: { readonly subject: string }) {
  const { data, error } = useApiQuery(
    `compatibility ${subject}`,
    (api, signal) =>
      api.registry<{ compatibilityLevel: string }>(
        `/config/${subjectSegment(subject)}`,
        { defaultToGlobal: true },
        signal,
      ),
    REFRESH_MS,
  )
  return (
    <span class="quiet" title={error?.message}>
      Compatibility: {data?.compatibilityLevel ?? 'unknown'}
    </span>
  )
}

function Version(props: { readonly subject: string; readonly version: number; readonly against: number }) {
  const { subject, version, against } = props
  const both = useApiQuery(`schema ${version} ${against} ${subject}`, (api, signal) => {
    const get = (one: number): Promise<SchemaVersion> =>
      api.registry(`/subjects/${subjectSegment(subject)}/versions/${one}`, { deleted: true }, signal)
    return Promise.all([get(version), get(against)])
  })
  return (
    <QueryResultView answer={both}>
      {([shown, other]) => (
        <Panel
          title={`Version ${version}`}
          note={`${SCHEMA_TYPE_NAMES[shown.schemaType ?? 'AVRO']}, schema ID ${shown.id}`}
        >
          <div class="schema">
            {shown.references?.map((one) => (
              <p key={one.name}>
                <ClientSuppliedName text={one.name} /> is{' '}
                <a href={href(['schemas', qualified(one.subject, subject)], { version: String(one.version) })}>
                  <ClientSuppliedName text={one.subject} />, version {one.version}
                </a>
              </p>
            ))}
            {version !== against && textOf(shown) === textOf(other) && (
              <p class="quiet">Version {against} has the same schema text. Its references, metadata or rules differ.</p>
            )}
            <pre tabIndex={0}>
              {lineDiff(textOf(other), textOf(shown)).map(({ change, text }, i) => {
                const Line = DIFF_ELEMENTS[change]
                return <Line key={i}>{`${text}\n`}</Line>
              })}
            </pre>
          </div>
        </Panel>
      )}
    </QueryResultView>
  )
}

const textOf = ({ schemaType, schema }: SchemaVersion): string =>
  schemaType === 'PROTOBUF' ? schema.trimEnd() : (indentedJson(schema) ?? schema)

/** Qualifies a referenced subject. A reference without a context inherits the context of the referring subject. */
const qualified = (referenced: string, subject: string): string =>
  referenced.startsWith(':.') ? referenced : (/^:\.[^:]+:/.exec(subject)?.[0] ?? '') + referenced
