// Confirmation dialogs that delete a topic, empty it or add partitions.

import { useState } from 'preact/hooks'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { TopicDetail } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import type { ApiQueryResult } from '../live/use-api-query.ts'
import { useTopic } from '../live/use-topic.ts'
import { bytes, pluralize } from '../words/format.ts'
import { Field, FormDialog } from './dialog.tsx'
import { UnknownNotice, WarningBanner } from './state.tsx'

const REFRESH_MS = 2000

/** Says how much a deletion takes and from whom, or that the cluster will refuse it. */
function TopicContents({ topic: { data, error } }: { readonly topic: ApiQueryResult<TopicDetail> }) {
  if (data === undefined) return <UnknownNotice what="what the topic holds" error={error} />
  if (data.protection !== undefined)
    return <WarningBanner>The cluster will refuse this, because {data.protection}.</WarningBanner>
  return (
    <>
      <MessageCount data={data} />
      {data.belongsTo?.map(({ owner, contents }) => (
        <WarningBanner key={owner}>This loses {contents}.</WarningBanner>
      ))}
    </>
  )
}

function MessageCount({ data }: { readonly data: TopicDetail }) {
  if (data.records === null) return <p>Its messages cannot be counted now.</p>
  const size = data.bytes === null ? '' : ` (${bytes(data.bytes + data.tieredBytes)})`
  return (
    <p>
      {data.records === 0 ? 'It has no messages now.' : `It holds up to ${pluralize(data.records, 'message')}${size}.`}
    </p>
  )
}

export function DeleteTopic({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
  const { api, done } = useApp()
  const [typed, setTyped] = useState('')
  const [chosen, setChosen] = useState<readonly string[]>([])
  const described = useTopic(name, REFRESH_MS)
  const act = async (consent: boolean): Promise<void> => {
    // The topic goes first, so that the broker does not create its dead-letter topic again.
    await api.send('DELETE', '/topics/{name}', { name, consent })
    const failures: string[] = []
    for (const topic of chosen) {
      await api.send('DELETE', '/topics/{name}', { name: topic, consent: true }).catch((error: unknown) => {
        failures.push(` ${topic} remains: ${messageOfError(error)}`)
      })
    }
    const more = chosen.length - failures.length
    done.say(`Deleted topic ${name}${more === 0 ? '' : ` and ${pluralize(more, 'other topic')}`}.${failures.join('')}`)
    location.hash = href(['topics'])
  }
  return (
    <FormDialog
      title={`Delete topic ${name}?`}
      action="Delete permanently"
      danger
      ready={typed === name}
      act={act}
      onClose={onClose}
    >
      <p>The topic and all its messages are deleted from every node. This cannot be undone.</p>
      <TopicContents topic={described} />
      {described.data?.companions?.map(({ topic, role, owner, contents, shared }) =>
        role === 'schedule' && owner === name ? (
          <p key={topic}>
            {topic} is emptied, which deletes {contents}.
          </p>
        ) : shared ? (
          <p key={topic}>
            {topic} stays with {contents}, because another topic shares it.
          </p>
        ) : (
          <label key={topic} class="check">
            <input
              type="checkbox"
              checked={chosen.includes(topic)}
              onChange={({ currentTarget: { checked } }) =>
                setChosen(checked ? [...chosen, topic] : chosen.filter((other) => other !== topic))
              }
            />
            Also delete {topic}, which has {contents}
          </label>
        ),
      )}
      <Field label={`Type ${name} to confirm`}>
        <input autofocus autocomplete="off" value={typed} onInput={(event) => setTyped(event.currentTarget.value)} />
      </Field>
    </FormDialog>
  )
}

export function PurgeTopicDialog(props: {
  readonly name: string
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { name, onDone, onClose } = props
  const { api, done } = useApp()
  const described = useTopic(name, REFRESH_MS)
  const act = async (consent: boolean): Promise<void> => {
    await api.send('DELETE', '/topics/{name}/records', { name, consent })
    done.say(`Deleted all messages of ${name}.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Delete all messages of ${name}?`}
      action="Delete permanently"
      danger
      act={act}
      onClose={onClose}
    >
      <p>
        All current messages are deleted from every node. This cannot be undone. The topic, its configs and its
        committed offsets are kept.
      </p>
      <TopicContents topic={described} />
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
  const act = async (consent: boolean): Promise<void> => {
    await api.send('POST', '/topics/{name}/partitions', { name: props.name, total: Number(total), consent })
    done.say(`The topic now has ${pluralize(Number(total), 'partition')}.`)
    props.onDone()
  }
  return (
    <FormDialog title="Add partitions" action="Add" act={act} onClose={props.onClose}>
      <p>
        More partitions let more consumers work in parallel. New messages may go to a different partition than older
        ones with the same key. Partitions cannot be removed.
      </p>
      <Field label="Total number of partitions">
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
