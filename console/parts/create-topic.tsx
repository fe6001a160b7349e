// Creates a topic. What is left empty is as the cluster has it.

import { useState } from 'preact/hooks'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { Field, FormDialog } from './dialog.tsx'

export function CreateTopic({ onClose }: { readonly onClose: () => void }) {
  const { api, done } = useApp()
  const [name, setName] = useState('')
  const [partitions, setPartitions] = useState('')
  const [replicas, setReplicas] = useState('')
  const create = async (): Promise<void> => {
    await api.send('POST', '/topics', {
      name: name.trim(),
      ...(partitions === '' ? {} : { partitions: Number(partitions) }),
      ...(replicas === '' ? {} : { replicationFactor: Number(replicas) }),
    })
    done.say(`Topic ${name.trim()} is created.`)
    location.hash = href(['topics', name.trim()])
  }
  return (
    <FormDialog title="Create a topic" action="Create" act={create} onClose={onClose}>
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
        help="How many clients can read it side by side. Empty: as the cluster is set. It can grow later, not shrink."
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
        label="Replicas"
        help="How many nodes keep a copy. Empty: three, or as many as there are."
      >
        <input
          type="number"
          min={1}
          max={7}
          value={replicas}
          onInput={(event) => setReplicas(event.currentTarget.value)}
        />
      </Field>
    </FormDialog>
  )
}
