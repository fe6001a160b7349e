// Sets, changes and removes the quotas of one entity.

import { useState } from 'preact/hooks'
import { type Api, ApiError } from '../api/client.ts'
import type { QuotaRow } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { QUOTA_ENTITY_LABELS, entityText, type EntityType, QUOTA_TYPES, quotaText } from '../words/quota.ts'
import { Field, FormDialog } from './dialog.tsx'

type Entity = QuotaRow['entity']

interface DialogProps {
  readonly onDone: () => void
  readonly onClose: () => void
}

/** The entity type combinations that Kafka allows. */
const SCOPES: Readonly<Record<string, readonly EntityType[]>> = {
  User: ['user'],
  'Client ID': ['clientId'],
  'User and client ID': ['user', 'clientId'],
  'IP address': ['ip'],
}

/** Edits the `existing` quotas, or asks for an entity and creates quotas for it. */
export function QuotaDialog({ existing, onDone, onClose }: DialogProps & { readonly existing: QuotaRow | undefined }) {
  const { api, done } = useApp()
  const [entity, setEntity] = useState<Entity>(existing?.entity ?? { user: '' })
  const [typed, setTyped] = useState<Readonly<Record<string, string>>>({})
  const types = QUOTA_TYPES.filter(({ isForIp = false }) => isForIp === (entity.ip !== undefined))
  // Only what was edited is sent, so that a concurrent change to another quota is kept.
  const changes = types.flatMap(({ name }): [string, number | null][] => {
    const text = typed[name]
    if (text === undefined || (text === '' && existing?.values[name] === undefined)) return []
    return [[name, text === '' ? null : Number(text)]]
  })
  const act = async (consent: boolean): Promise<void> => {
    if (existing === undefined && !consent)
      await refuseReplacement(
        api,
        entity,
        changes.map(([name]) => name),
      )
    await api.send('PATCH', '/quotas', { entity, values: Object.fromEntries(changes) })
    done.say(`Saved the quotas of ${entityText(entity)}.`)
    onDone()
  }
  return (
    <FormDialog
      title={existing === undefined ? 'Create quota' : `Quotas of ${entityText(entity)}`}
      action={existing === undefined ? 'Create' : 'Save'}
      wide
      ready={changes.length > 0}
      act={act}
      input={JSON.stringify([entity, changes])}
      onClose={onClose}
    >
      {existing === undefined && <EntityChoice entity={entity} onChange={setEntity} />}
      <div class="columns">
        {types.map(({ name, label, help }) => (
          <Field key={name} label={label} help={`${name}: ${help}`}>
            <input
              type="number"
              min={0}
              step="any"
              placeholder="Not set"
              value={typed[name] ?? existing?.values[name] ?? ''}
              onInput={(event) => setTyped({ ...typed, [name]: event.currentTarget.value })}
            />
          </Field>
        ))}
      </div>
    </FormDialog>
  )
}

/** Throws ApiError, which asks for consent, if the entity already has one of these quotas. */
async function refuseReplacement(api: Api, entity: Entity, names: readonly string[]): Promise<void> {
  const { quotas } = await api.get('/quotas', {})
  const { values = {} } = quotas.find((row) => entityText(row.entity) === entityText(entity)) ?? {}
  const replaced = QUOTA_TYPES.filter(({ name }) => names.includes(name) && name in values)
  if (replaced.length === 0) return
  const texts = replaced.map((type) => `${type.label.toLowerCase()} ${quotaText(type, values[type.name])}`)
  throw new ApiError(409, 'CONSENT_REQUIRED', `This replaces a quota of ${entityText(entity)}: ${texts.join(', ')}.`)
}

function EntityChoice({ entity, onChange }: { readonly entity: Entity; readonly onChange: (entity: Entity) => void }) {
  const [scope, setScope] = useState('User')
  const choose = (chosen: string): void => {
    setScope(chosen)
    onChange(Object.fromEntries((SCOPES[chosen] ?? []).map((type) => [type, ''])))
  }
  return (
    <>
      <Field label="Applies to">
        <select value={scope} onChange={(event) => choose(event.currentTarget.value)}>
          {Object.keys(SCOPES).map((name) => (
            <option key={name}>{name}</option>
          ))}
        </select>
      </Field>
      {SCOPES[scope]?.map((type) => (
        <div key={type} class="field">
          <Field label={type === 'user' ? 'User name' : type === 'ip' ? 'IP address' : 'Client ID'}>
            <input
              required
              spellcheck={false}
              disabled={entity[type] === null}
              value={entity[type] ?? ''}
              onInput={(event) => onChange({ ...entity, [type]: event.currentTarget.value })}
            />
          </Field>
          <label class="check">
            <input
              type="checkbox"
              checked={entity[type] === null}
              onChange={(event) => onChange({ ...entity, [type]: event.currentTarget.checked ? null : '' })}
            />
            Default: every {QUOTA_ENTITY_LABELS[type]} that has no quota of its own
          </label>
        </div>
      ))}
    </>
  )
}

export function DeleteQuotas({ row, onDone, onClose }: DialogProps & { readonly row: QuotaRow }) {
  const { api, done } = useApp()
  const { entity } = row
  const act = async (): Promise<void> => {
    const values = Object.fromEntries(Object.keys(row.values).map((name) => [name, null]))
    await api.send('PATCH', '/quotas', { entity, values })
    done.say(`Deleted the quotas of ${entityText(entity)}.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Delete the quotas of ${entityText(entity)}?`}
      action="Delete"
      danger
      act={act}
      onClose={onClose}
    >
      <p>These clients then fall back to a less specific quota, or are not throttled if there is none.</p>
    </FormDialog>
  )
}
