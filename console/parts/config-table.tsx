// A table of configs with their documentation. Users can search both, and edit the configs that are writable.

import { useState } from 'preact/hooks'
import type { ConfigEntry } from '../api/types.ts'
import { formatConfigValue } from '../words/amount.ts'
import { pluralize } from '../words/format.ts'
import { ConfigDialog, type ConfigEditing } from './config-dialog.tsx'
import { ClientSuppliedName } from './name.tsx'
import { Search } from './search.tsx'
import { EmptyPlaceholder } from './state.tsx'

const sources = {
  default: '',
  static: 'static',
  dynamic: 'dynamic',
  node: 'dynamic, this node',
  cluster: 'dynamic, all nodes',
  topic: 'topic override',
  group: 'group override',
} as const

export function ConfigTable(
  props: ConfigEditing & {
    readonly configs: readonly ConfigEntry[]
    /** Shows the configs that have their default only on request, or if a search finds them. */
    readonly foldsDefaults?: boolean
  },
) {
  const [search, setSearch] = useState('')
  const { foldsDefaults = false } = props
  const [hidesDefaults, setHidesDefaults] = useState(foldsDefaults)
  const [editing, setEditing] = useState<ConfigEntry | undefined>(undefined)
  const wanted = search.trim().toLowerCase()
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
      {editing && <ConfigDialog {...props} config={editing} onClose={() => setEditing(undefined)} />}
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
        {source !== 'default' && <span class="badge">{sources[config.scope ?? source]}</span>}
        {config.default !== null && config.default !== value && value !== null && (
          <span>
            default: <ClientSuppliedName text={config.default} />
          </span>
        )}
      </div>
      {!readOnly && (
        <button type="button" aria-label={`Edit ${name}`} onClick={edit}>
          Edit
        </button>
      )}
    </li>
  )
}
