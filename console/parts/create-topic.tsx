// Creates a topic. Fields that are left empty take the cluster's defaults.

import { useState } from 'preact/hooks'
import { TWO_REPLICAS_RISK } from '#foundation/base/two-replicas.ts'
import { invalidInputError } from '../api/client.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { Field, FormDialog } from './dialog.tsx'
import { type KeyValueEditorRow, KeyValueEditor } from './pairs.tsx'
import { WarningBanner } from './state.tsx'

/** Config names suggested while the user types. Other topic configs are accepted too. */
const COMMON_CONFIGS = [
  'cleanup.policy',
  'compression.type',
  'delete.retention.ms',
  'local.retention.ms',
  'max.message.bytes',
  'message.timestamp.type',
  'min.insync.replicas',
  'remote.storage.enable',
  'retention.bytes',
  'retention.ms',
  'segment.bytes',
  'segment.ms',
]

function configsOf(pairs: readonly KeyValueEditorRow[]): Record<string, string> {
  const entries = pairs.map(({ key, value }) => [key.trim(), value] as const)
  const twice = entries.find(([name], i) => entries.findIndex(([other]) => other === name) !== i)
  if (twice !== undefined) throw invalidInputError(`${twice[0]} is set twice. Remove one of them.`)
  return Object.fromEntries(entries)
}

export function CreateTopic({ onClose }: { readonly onClose: () => void }) {
  const { api, done } = useApp()
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState('')
  const [replicas, setReplicas] = useState('')
  const [configs, setConfigs] = useState<readonly KeyValueEditorRow[]>([])
  const create = async (): Promise<void> => {
    const { warnings = [] } = await api.send('POST', '/topics', {
      name: name.trim(),
      ...(partitions === '' ? {} : { partitions: Number(partitions) }),
      ...(replicas === '' ? {} : { replicationFactor: Number(replicas) }),
      configs: configsOf(configs),
    })
    done.say(`${[`Created topic ${name.trim()}`, ...warnings.map(escapeInvisibleCharacters)].join('. ')}.`)
    location.hash = href(['topics', name.trim()])
  }
  return (
    <FormDialog title="Create topic" action="Create" wide act={create} onClose={onClose}>
      <Field label="Name" help="Letters, digits, dots, dashes and underscores.">
        <input
          required
          autofocus
          pattern="[a-zA-Z0-9._\-]{1,249}"
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </Field>
      <Field
        label="Partitions"
        help="Limits how many consumers of a group work in parallel. It can only be increased. Default: num.partitions."
      >
        <input
          type="number"
          min={1}
          max={10_000}
          value={partitions}
          onInput={(event) => setPartitions(event.currentTarget.value)}
        />
      </Field>
      <Field
        label="Replication factor"
        help="How many nodes store each partition. Default: default.replication.factor."
      >
        <input
          type="number"
          min={1}
          max={7}
          value={replicas}
          onInput={(event) => setReplicas(event.currentTarget.value)}
        />
      </Field>
      {Number(replicas) === 2 && <WarningBanner>Prefer 3, because {TWO_REPLICAS_RISK}.</WarningBanner>}
      <KeyValueEditor
        noun="config"
        title="Configs"
        pairs={configs}
        suggestions={COMMON_CONFIGS}
        onChange={setConfigs}
      />
    </FormDialog>
  )
}
