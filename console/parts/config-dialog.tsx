// The dialog that changes one config. It says beforehand what changes and where, and asks again if the server warns of it.

import { useRef, useState } from 'preact/hooks'
import type { ConfigChange, ConfigEntry } from '../api/types.ts'
import { formatConfigValue } from '../words/amount.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { Field, FormDialog } from './dialog.tsx'
import { WarningBanner } from './state.tsx'

/** A change of these can leave records unprotected, so its warnings are shown although it deletes nothing. */
const PROTECTION_CONFIGS: readonly string[] = ['chronik.deletion.protection', 'errors.deadletterqueue.topic.name']

export interface ConfigEditing {
  /** Returns the warnings of a change, without making it. */
  readonly preview?: (
    change: ConfigChange,
  ) => Promise<{ readonly warnings?: readonly string[] | undefined; readonly needsConsent?: boolean | undefined }>
  readonly change: (change: ConfigChange) => Promise<void>
  /** For broker configs: the node whose values are shown, if its id is known, and whether the user has selected it. */
  readonly node?: { readonly id: number | undefined; readonly isSelected: boolean }
}

export function ConfigDialog(props: ConfigEditing & { readonly config: ConfigEntry; readonly onClose: () => void }) {
  const { config, node, change, onClose } = props
  const { name, documentation, source, scope } = config
  const [value, setValue] = useState(config.value ?? '')
  const [reset, setReset] = useState(false)
  const [prefersNode, setPrefersNode] = useState(node?.isSelected === true || scope === 'node')
  const [warnings, setWarnings] = useState<readonly string[]>()
  // An override is removed where it is set.
  const isForNode = reset ? scope === 'node' : prefersNode
  const wanted = { ...(reset ? { unset: [name] } : { set: { [name]: value } }), ...(isForNode && { node: node?.id }) }
  const place = node === undefined ? '' : isForNode ? ` on node ${node.id}` : ' on all nodes'
  const summary = reset
    ? `Removes the value ${shown(config.value)}${place}, so that the inherited one or the default applies.`
    : value === config.value
      ? `Sets ${shown(value)}${place}, also if the default changes.`
      : `Changes ${shown(config.value)} to ${shown(value)}${place}.`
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
    const confirm = () => change({ ...wanted, consent: true })
    return (
      <FormDialog key="consent" title={`Change ${name}?`} action="Change it" danger act={confirm} onClose={onClose}>
        <p>{summary}</p>
        {warnings.map((warning) => (
          <WarningBanner key={warning}>{escapeInvisibleCharacters(warning)}.</WarningBanner>
        ))}
        {!name.startsWith('chronik.value.') && <p>Deleted messages cannot be brought back.</p>}
      </FormDialog>
    )
  }
  const isOverridden = source !== 'default' && source !== 'static'
  return (
    <FormDialog
      title={name}
      action="Save"
      // Without its id, a node's own value cannot be addressed.
      ready={!isForNode || node?.id !== undefined}
      act={act}
      onClose={() => isAsking.current || onClose()}
    >
      <p>{documentation}</p>
      <ValueField config={config} value={value} disabled={reset} onChange={setValue} />
      {isOverridden && (
        <label class="check">
          <input type="checkbox" checked={reset} onChange={(event) => setReset(event.currentTarget.checked)} />
          Remove this override
        </label>
      )}
      {node?.id !== undefined && !reset && (
        <Field label="Applies to">
          <select
            value={isForNode ? 'node' : 'all'}
            onChange={(event) => setPrefersNode(event.currentTarget.value === 'node')}
          >
            <option value="all">All nodes</option>
            <option value="node">Only node {node.id}</option>
          </select>
        </Field>
      )}
      <p role="status">
        {summary}
        {node !== undefined && !isForNode && ' A node with a dynamic value of its own keeps that.'}
      </p>
    </FormDialog>
  )
}

const shown = (value: string | null): string => (value === null ? '(hidden)' : escapeInvisibleCharacters(value))

function ValueField(props: {
  readonly config: ConfigEntry
  readonly value: string
  readonly disabled: boolean
  readonly onChange: (value: string) => void
}) {
  const { config, value, disabled, onChange } = props
  const { type, values } = config
  const choices = type === 'boolean' ? ['true', 'false'] : type === 'list' ? undefined : values
  const help = [
    formatConfigValue({ ...config, value }),
    type === 'list' && values !== undefined && `Any of ${values.join(', ')}, separated by commas`,
    config.default !== null && `Default: ${shown(config.default)}`,
  ]
  const control = {
    autofocus: true,
    disabled,
    value,
    onInput: (event: { readonly currentTarget: { readonly value: string } }) => onChange(event.currentTarget.value),
  }
  return (
    <Field label="Value" help={help.filter(Boolean).join('. ')}>
      {choices === undefined ? (
        <input spellcheck={false} {...control} />
      ) : (
        <select {...control}>
          {[...new Set([...choices, config.value ?? ''])].map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      )}
    </Field>
  )
}
