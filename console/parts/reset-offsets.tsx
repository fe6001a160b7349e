// Sets a consumer group back or forward in a topic, after showing what that comes to.

import { useEffect, useState } from 'preact/hooks'
import { ApiError } from '../api/client.ts'
import type { GroupDetail, OffsetMove } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { count } from '../words/format.ts'
import { readTime } from '../words/when.ts'
import { Field, FormDialog } from './dialog.tsx'
import { TimeInput } from './time-input.tsx'

type Target = 'earliest' | 'latest' | 'time'

export function ResetOffsets(props: {
  readonly group: GroupDetail
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { group, onDone, onClose } = props
  const { api, done } = useApp()
  const topics = [...new Set(group.offsets.map(({ topic }) => topic))]
  const [topic, setTopic] = useState(topics[0] ?? '')
  const [target, setTarget] = useState<Target>('earliest')
  const [time, setTime] = useState('')
  const [moves, setMoves] = useState<readonly OffsetMove[] | string>([])
  const from = readTime(time)
  const ready = topic !== '' && (target !== 'time' || from.ok)
  const ask = async (dryRun: boolean): Promise<readonly OffsetMove[]> => {
    const to = target === 'time' ? { time: from.ok ? from.timeMs : time } : target
    const asked = { id: group.id, topic, to, dryRun }
    const { offsets } = await api.send('POST', '/groups/{id}/offsets', asked)
    return offsets
  }
  useEffect(() => {
    let current = true
    const show = async (): Promise<void> => {
      const answer = await ask(true).catch((error: unknown) => {
        if (error instanceof ApiError) return error.message
        throw error
      })
      if (current) setMoves(answer)
    }
    if (ready) void show()
    return () => {
      current = false
    }
  }, [topic, target, time])
  const act = async (): Promise<void> => {
    await ask(false)
    done.say(`${group.id} goes on from there in ${topic}.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Set ${group.id} back or forward`}
      action="Set"
      ready={ready}
      act={act}
      onClose={onClose}
    >
      <Field label="In the topic">
        <input
          required
          list="group-topics"
          value={topic}
          onInput={(event) => setTopic(event.currentTarget.value)}
        />
        <datalist id="group-topics">
          {topics.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      </Field>
      <Field label="It goes on with">
        <select value={target} onChange={(event) => setTarget(event.currentTarget.value as Target)}>
          <option value="earliest">the oldest message: everything again</option>
          <option value="latest">new messages only: the rest is skipped</option>
          <option value="time">the first message from a time on</option>
        </select>
      </Field>
      {target === 'time' && (
        <Field label="Time">
          <TimeInput value={time} onInput={setTime} />
        </Field>
      )}
      <Moves moves={moves} />
    </FormDialog>
  )
}

function Moves({ moves }: { readonly moves: readonly OffsetMove[] | string }) {
  if (typeof moves === 'string') return <p class="quiet">{moves}</p>
  return (
    <ul class="moves" aria-label="What would change">
      {moves.map(({ partition, from, to }) => (
        <li key={partition}>
          partition {partition}: {count(from)} → {count(to)}
        </li>
      ))}
    </ul>
  )
}
