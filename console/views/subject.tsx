// One subject of the schema registry: a version's schema, how it differs from another version, and the actions on both.

import { useState } from 'preact/hooks'
import { SCHEMA_TYPE_NAMES, type SchemaVersion, subjectSegment } from '../api/registry.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { DeleteSchemaDialog } from '../parts/delete-schema.tsx'
import { COLOURED_CHARACTERS_MAX, ColouredJson } from '../parts/coloured-json.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { EMPTY_DRAFT, RegisterSchemaDialog, type SchemaDraft } from '../parts/register-schema.tsx'
import { type RegistryMode, RegistryModeNotice, useRegistryMode } from '../parts/registry-mode.tsx'
import { QueryResultView } from '../parts/state.tsx'
import { lineDiff } from '../words/line-diff.ts'
import { indentedJson } from '../words/pretty-json.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 10_000
const NO_COMPARISON = 'none'
const DIFF_ELEMENTS = { same: 'span', added: 'ins', removed: 'del' } as const

export function Subject({ subject, query }: { readonly subject: string } & Pick<ViewProps, 'query'>) {
  const versions = useApiQuery(
    `versions ${subject}`,
    (api, signal) => api.registry<number[]>(`/subjects/${subjectSegment(subject)}/versions`, {}, signal),
    REFRESH_MS,
  )
  const mode = useRegistryMode(subject)
  const all = versions.data ?? []
  const version = Number(query['version'] ?? all.at(-1))
  const previous = all.findLast((earlier) => earlier < version) ?? NO_COMPARISON
  const against = query['against'] ?? String(previous)
  const compared = against === NO_COMPARISON ? version : Number(against)
  const both = useApiQuery(`schema ${version} ${compared} ${all.length > 0} ${subject}`, async (api, signal) => {
    const get = (number: number): Promise<SchemaVersion> =>
      api.registry(`/subjects/${subjectSegment(subject)}/versions/${number}`, { deleted: true }, signal)
    return all.length === 0 ? undefined : Promise.all([get(version), get(compared)])
  })
  const choose = (changed: Record<string, string>): void => changeQuery(['schemas', subject], changed)
  const actions = all.length > 0 && (
    <Actions
      subject={subject}
      versions={all}
      version={version}
      shown={both.data?.[0]}
      mode={mode}
      onChanged={versions.again}
    />
  )
  return (
    <Page title={subject} above={{ name: 'Schemas', href: href(['schemas']) }} actions={actions}>
      <RegistryModeNotice mode={mode} />
      <QueryResultView answer={versions}>
        {() => (
          <>
            <div class="tools">
              <select
                aria-label="Version"
                value={version}
                onChange={(event) => choose({ version: event.currentTarget.value, against: '' })}
              >
                {!all.includes(version) && (
                  <option value={version}>
                    Version {query['version']} {both.data !== undefined && '(deleted)'}
                  </option>
                )}
                {all.toReversed().map((number) => (
                  <option key={number} value={number}>
                    Version {number}
                  </option>
                ))}
              </select>
              <select
                aria-label="Compare with"
                value={against}
                onChange={(event) => choose({ against: event.currentTarget.value })}
              >
                <option value={NO_COMPARISON}>No comparison</option>
                {all
                  .toReversed()
                  .filter((number) => number !== version)
                  .map((number) => (
                    <option key={number} value={number}>
                      Compared with version {number}
                    </option>
                  ))}
              </select>
              <Compatibility subject={subject} />
            </div>
            <QueryResultView answer={both}>
              {(pair) => pair && <Version subject={subject} shown={pair[0]} other={pair[1]} />}
            </QueryResultView>
          </>
        )}
      </QueryResultView>
    </Page>
  )
}

function Actions(props: {
  readonly subject: string
  /** The versions that are not soft-deleted. */
  readonly versions: readonly number[]
  readonly version: number
  /** Undefined while it loads, and if the user may not read it. */
  readonly shown: SchemaVersion | undefined
  readonly mode: RegistryMode
  readonly onChanged: () => void
}) {
  const { subject, versions, version, shown, mode, onChanged } = props
  // A dialog keeps what it was opened for, because a refresh may change the latest version meanwhile.
  const [draft, setDraft] = useState<SchemaDraft>()
  const [deleting, setDeleting] = useState<{ readonly version: number | undefined; readonly isSoftDeleted: boolean }>()
  // The page of an alias shows its target's versions, but a deletion would not follow the alias.
  const isAlias = shown !== undefined && shown.subject !== subject.replace(/^:\.:/, '')
  const deletion = {
    type: 'button',
    class: 'danger',
    disabled: !mode.allowsDeleting || isAlias,
    title: isAlias ? `This is an alias. Delete schemas on the page of ${shown.subject}.` : undefined,
  } as const
  const onDeleted = (): void => {
    const isGone = deleting?.version === undefined || versions.every((version) => version === deleting.version)
    location.hash = href(isGone ? ['schemas'] : ['schemas', subject])
    if (!isGone) onChanged()
  }
  return (
    <>
      {(versions.includes(version) || shown !== undefined) && (
        <button {...deletion} onClick={() => setDeleting({ version, isSoftDeleted: !versions.includes(version) })}>
          Delete version {version}
        </button>
      )}
      <button {...deletion} onClick={() => setDeleting({ version: undefined, isSoftDeleted: false })}>
        Delete subject
      </button>
      <button type="button" class="primary" onClick={() => setDraft(draftOf(subject, shown))}>
        {mode.restricted === undefined ? 'New version' : 'Check a schema'}
      </button>
      {draft && <RegisterSchemaDialog start={draft} onDone={onChanged} onClose={() => setDraft(undefined)} />}
      {deleting && (
        <DeleteSchemaDialog subject={subject} {...deleting} onDone={onDeleted} onClose={() => setDeleting(undefined)} />
      )}
    </>
  )
}

function draftOf(subject: string, from: SchemaVersion | undefined): SchemaDraft {
  if (from === undefined) return { ...EMPTY_DRAFT, subject }
  const references = (from.references ?? []).map((reference) => ({ ...reference, version: String(reference.version) }))
  return { subject, schemaType: from.schemaType ?? 'AVRO', schema: textOf(from), references }
}

/**
 * Shows the subject's compatibility level. Reading the level needs the DescribeConfigs permission, which the user may
 * lack.
 */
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

function Version(props: { readonly subject: string; readonly shown: SchemaVersion; readonly other: SchemaVersion }) {
  const { subject, shown, other } = props
  const [version, against] = [shown.version, other.version]
  const isColoured = [shown, other].every(
    (schema) => schema.schemaType !== 'PROTOBUF' && textOf(schema).length <= COLOURED_CHARACTERS_MAX,
  )
  return (
    <Panel
      title={`Version ${version}`}
      note={`${SCHEMA_TYPE_NAMES[shown.schemaType ?? 'AVRO']}, schema ID ${shown.id}`}
    >
      <div class="schema">
        {shown.references?.map((reference) => (
          <p key={reference.name}>
            <ClientSuppliedName text={reference.name} /> is{' '}
            <a href={href(['schemas', qualified(reference.subject, subject)], { version: String(reference.version) })}>
              <ClientSuppliedName text={reference.subject} />, version {reference.version}
            </a>
          </p>
        ))}
        {version !== against && textOf(shown) === textOf(other) && (
          <p class="quiet">Version {against} has the same schema text. Its references, metadata or rules differ.</p>
        )}
        <pre tabIndex={0}>
          {lineDiff(textOf(other), textOf(shown)).map(({ change, text }, i) => {
            const Line = DIFF_ELEMENTS[change]
            return <Line key={i}>{isColoured ? <ColouredJson json={`${text}\n`} /> : `${text}\n`}</Line>
          })}
        </pre>
      </div>
    </Panel>
  )
}

const textOf = ({ schemaType, schema }: SchemaVersion): string =>
  schemaType === 'PROTOBUF' ? schema.trimEnd() : (indentedJson(schema) ?? schema)

/** Qualifies a referenced subject. A reference without a context inherits the context of the referring subject. */
const qualified = (referenced: string, subject: string): string =>
  referenced.startsWith(':.') ? referenced : (/^:\.[^:]+:/.exec(subject)?.[0] ?? '') + referenced
