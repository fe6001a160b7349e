// A table of configs with their documentation. Users can search both, and edit the configs that are writable.

import { useRef, useState } from 'preact/hooks'
import type { ConfigChange, ConfigEntry } from '../api/types.ts'
import { formatConfigValue } from '../words/amount.ts'
import { pluralize } from '../words/format.ts'
import { Field, FormDialog } from './dialog.tsx'
import { ClientSuppliedName } from './name.tsx'
import { Search } from './search.tsx'
import { EmptyPlaceholder, WarningBanner } from './state.tsx'

/** A change of these can leave records unprotected, so its warnings are shown although it deletes nothing. */
const PROTECTION_CONFIGS: readonly string[] = ['chronik.deletion.protection', 'errors.deadletterqueue.topic.name']

const sources = {
  default: '',
  static: 'static',
  dynamic: 'dynamic',
  topic: 'topic override',
  group: 'group override',
} as const

/** Returns what a change would delete, without making it. */
type Preview = (
  change: ConfigChange,
) => Promise<{ readonly warnings?: readonly string[] | undefined; readonly needsConsent?: boolean | undefined }>

export function ConfigTable(props: {
  readonly configs: readonly ConfigEntry[]
  readonly preview?: Preview
  /** Shows the configs that have their default only on request, or if a search finds them. */
  readonly foldsDefaults?: boolean
  readonly change: (change: ConfigChange) => Promise<void>
}) {
  const [search, setSearch] = useState('')
  const { foldsDefaults = false } = props
  const [hidesDefaults, setHidesDefaults] = useState(foldsDefaults)
  const [editing, setEditing] = useState<ConfigEntry | undefined>(undefined)
  const wanted = search.toLowerCase()
  const found = props.configs
    .filter(({ name, documentation }) => `${name} ${documentation}`.toLowerCase().includes(wanted))
    .filter(({ source }) => !hidesDefaults || source !== 'default' || (foldsDefaults && search !== ''))
  const defaultCount = props.configs.filter(({ source }) => source === 'default').length
  const isFoldable = foldsDefaults && search === ''
  return (
    <>
      <div class="tools">
        <Search label="Find a config by name or description" value={search} onChange={setSearch} />
        {isFoldable && (
          <button type="button" aria-expanded={!hidesDefaults} onClick={() => setHidesDefaults(!hidesDefaults)}>
            {hidesDefaults ? 'Show' : 'Hide'} {pluralize(defaultCount, 'default')}
          </button>
        )}
        {isFoldable && found.length === 0 && <span>Every config has its default.</span>}
        {!foldsDefaults && (
          <label class="check">
            <input
              type="checkbox"
              checked={hidesDefaults}
              onChange={(event) => setHidesDefaults(event.currentTarget.checked)}
            />
            Hide defaults
          </label>
        )}
      </div>
      {found.length === 0 && !isFoldable && <EmptyPlaceholder title="No config matches" />}
      {found.length > 0 && (
        <ul class="configs">
          {found.map((config) => (
            <Config key={config.name} config={config} edit={() => setEditing(config)} />
          ))}
        </ul>
      )}
      {editing && (
        <Edit config={editing} preview={props.preview} change={props.change} onClose={() => setEditing(undefined)} />
      )}
    </>
  )
}

function Config({ config, edit }: { readonly config: ConfigEntry; readonly edit: () => void }) {
  const { name, value, documentation, source, readOnly } = config
  const amount = formatConfigValue(config)
  return (
    <li>
      <div>
        <code>{name}</code>
        <p>{documentation}</p>
      </div>
      <div class="value">
        {value === null ? (
          <span>not set, or secret</span>
        ) : (
          <strong>
            <ClientSuppliedName text={value} />
          </strong>
        )}
        {amount !== undefined && <span>{amount}</span>}
        {source !== 'default' && <span class="badge">{sources[source]}</span>}
      </div>
      {!readOnly && (
        <button type="button" aria-label={`Edit ${name}`} onClick={edit}>
          Edit
        </button>
      )}
    </li>
  )
}

function Edit(props: {
  readonly config: ConfigEntry
  readonly preview: Preview | undefined
  readonly change: (change: ConfigChange) => Promise<void>
  readonly onClose: () => void
}) {
  const { config, change, onClose } = props
  const { name, documentation, source } = config
  const [value, setValue] = useState(config.value ?? '')
  const [reset, setReset] = useState(false)
  const [warnings, setWarnings] = useState<readonly string[]>()
  const wanted = reset ? { unset: [name] } : { set: { [name]: value } }
  // `FormDialog` closes after its action, unless that has raised a question.
  const isAsking = useRef(false)
  const act = async (): Promise<void> => {
    const found = await props.preview?.(wanted)
    const hasProtectionWarning = PROTECTION_CONFIGS.includes(name) && found?.warnings !== undefined
    isAsking.current = found?.needsConsent === true || hasProtectionWarning
    if (isAsking.current) setWarnings(found?.warnings ?? [])
    else await change(wanted)
  }
  if (warnings !== undefined) {
    return (
      <FormDialog
        key="consent"
        title={`Change ${name}?`}
        action="Change it"
        danger
        act={() => change({ ...wanted, consent: true })}
        onClose={onClose}
      >
        {warnings.map((warning) => (
          <WarningBanner key={warning}>{warning}.</WarningBanner>
        ))}
        <p>Deleted messages cannot be brought back.</p>
      </FormDialog>
    )
  }
  const amount = formatConfigValue({ ...config, value })
  return (
    <FormDialog title={name} action="Save" act={act} onClose={() => isAsking.current || onClose()}>
      <p>{documentation}</p>
      <Field label="Value" {...(amount === undefined ? {} : { help: amount })}>
        <input
          autofocus
          spellcheck={false}
          disabled={reset}
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
        />
      </Field>
      {(source === 'dynamic' || source === 'topic' || source === 'group') && (
        <label class="check">
          <input type="checkbox" checked={reset} onChange={(event) => setReset(event.currentTarget.checked)} />
          Remove this override
        </label>
      )}
    </FormDialog>
  )
}
