// What changes a topic as a whole, each after a question.

import { useState } from 'preact/hooks'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { many } from '../words/format.ts'
import { Field, FormDialog } from './dialog.tsx'

export function DeleteTopic({
  name,
  onClose,
}: {
  readonly name: string
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const [typed, setTyped] = useState('')
  const act = async (): Promise<void> => {
    await api.send('DELETE', '/topics/{name}', { name })
    done.say(`Topic ${name} is deleted.`)
    location.hash = href(['topics'])
  }
  return (
    <FormDialog
      title={`Delete ${name}?`}
      action="Delete for ever"
      danger
      ready={typed === name}
      act={act}
      onClose={onClose}
    >
      <p>All of its messages go, on every node. There is no way back.</p>
      <Field label={`Type ${name} to confirm`}>
        <input
          autofocus
          autocomplete="off"
          value={typed}
          onInput={(event) => setTyped(event.currentTarget.value)}
        />
      </Field>
    </FormDialog>
  )
}

export function EmptyTopic(props: {
  readonly name: string
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { name, onDone, onClose } = props
  const { api, done } = useApp()
  const act = async (): Promise<void> => {
    await api.send('DELETE', '/topics/{name}/records', { name })
    done.say(`Topic ${name} is empty.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Empty ${name}?`}
      action="Delete its messages"
      danger
      act={act}
      onClose={onClose}
    >
      <p>
        All messages that it has now go, on every node. There is no way back. The topic stays, with
        its settings and its consumer groups.
      </p>
    </FormDialog>
  )
}

export function AddPartitions(props: {
  readonly name: string
  readonly now: number
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { api, done } = useApp()
  const [total, setTotal] = useState(String(props.now + 1))
  const act = async (): Promise<void> => {
    const { name } = props
    await api.send('POST', '/topics/{name}/partitions', { name, total: Number(total) })
    done.say(`The topic has ${many(Number(total), 'partition')} now.`)
    props.onDone()
  }
  return (
    <FormDialog title="Add partitions" action="Add" act={act} onClose={props.onClose}>
      <p>
        More clients can share the work. Messages with the same key may go to another partition from
        then on, and partitions can't be taken away again.
      </p>
      <Field label="Partitions in all">
        <input
          type="number"
          required
          autofocus
          min={props.now + 1}
          value={total}
          onInput={(event) => setTotal(event.currentTarget.value)}
        />
      </Field>
    </FormDialog>
  )
}
