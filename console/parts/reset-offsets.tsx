// Resets the committed offsets of a consumer group in selected partitions of a topic, after showing the result as a dry
// run.

import { useMemo, useState } from 'preact/hooks'
import type { GroupDetail, GroupOffset, OffsetReset } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { pluralize } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { parseLocalTime } from '../words/when.ts'
import { Field, FormDialog } from './dialog.tsx'
import { OffsetInput, type OffsetResetSelection, OffsetResetTable } from './reset-table.tsx'
import { WarningBanner } from './state.tsx'
import { TimeInput } from './time-input.tsx'

/** Empty until the user has chosen one, because each can lose or repeat messages. */
type Target = '' | 'earliest' | 'latest' | 'time' | 'offset'

/** The target of the reset. `time` and `offset` hold the raw input text. */
interface Goal {
  readonly target: Target
  readonly time: string
  /** Parsed as it is typed, so that a relative time is the same in the dry run and in the reset. */
  readonly timeMs?: number | undefined
  readonly offset: string
}

const REFRESH_MS = 2000
const ALL_PARTITIONS: OffsetResetSelection = { excluded: new Set(), offsets: new Map() }

function onlyPartition({ offsets }: GroupDetail, { topic, partition }: GroupOffset): OffsetResetSelection {
  const others = offsets.filter((row) => row.topic === topic && row.partition !== partition)
  return { offsets: new Map([[partition, '']]), excluded: new Set(others.map((row) => row.partition)) }
}

/** The topic that the user most likely came for: that of a stuck partition, or else of the one with the most lag. */
function worstTopic({ offsets }: GroupDetail): string | undefined {
  const isStuck = ({ status }: GroupOffset): number => Number(status === 'stuck')
  return offsets.toSorted((a, b) => isStuck(b) - isStuck(a) || (b.lag ?? 0) - (a.lag ?? 0))[0]?.topic
}

function timeMsOf(text: string): number | undefined {
  const time = parseLocalTime(text)
  return time.ok ? time.timeMs : undefined
}

export function ResetOffsets(props: {
  readonly group: GroupDetail
  /** Limits the reset to this partition. The offset stays empty, because no broker knows which record blocks a consumer. */
  readonly skipped?: GroupOffset
  readonly onDone: () => void
  readonly onClose: () => void
}) {
  const { group, skipped, onDone, onClose } = props
  const { api, done } = useApp()
  const topics = [...new Set(group.offsets.map(({ topic }) => topic))]
  const [topic, setTopic] = useState(skipped?.topic ?? worstTopic(group) ?? '')
  const [goal, setGoal] = useState<Goal>({ target: skipped === undefined ? '' : 'offset', time: '', offset: '' })
  const [choice, setChoice] = useState(skipped === undefined ? ALL_PARTITIONS : onlyPartition(group, skipped))
  const detail = useApiQuery(
    `topic ${topic}`,
    async (asked, signal) => (topic === '' ? undefined : asked.get('/topics/{name}', { name: topic }, signal)),
    REFRESH_MS,
  )
  const partitions = detail.data?.partitionsDetail ?? []
  const reset = useMemo(
    () => (group.members > 0 ? undefined : resetOf({ ...goal, topic, choice, partitionCount: partitions.length })),
    [goal, topic, choice, partitions.length, group.members],
  )
  const preview = useApiQuery(
    JSON.stringify(reset ?? null),
    async (asked) => reset && asked.send('POST', '/groups/{id}/offsets', { id: group.id, ...reset, dryRun: true }),
  )
  const act = async (consent: boolean): Promise<void> => {
    if (reset === undefined) return
    // Fails if the group has been deleted meanwhile, which the reset would create again.
    await api.get('/groups/{id}', { id: group.id })
    const { offsets } = await api.send('POST', '/groups/{id}/offsets', { id: group.id, ...reset, consent })
    done.say(`Reset the offsets of ${pluralize(offsets.length, 'partition')} of ${topic}.`)
    onDone()
  }
  const problem = detail.error ?? preview.error
  return (
    <FormDialog
      title={`Reset offsets of ${escapeInvisibleCharacters(group.id)}`}
      action="Reset"
      wide
      ready={preview.data !== undefined}
      act={act}
      input={reset}
      onClose={onClose}
    >
      <GroupWarnings group={group} skipped={skipped} />
      <Field label="Topic">
        <input
          required
          list="group-topics"
          value={topic}
          onInput={(event) => {
            setTopic(event.currentTarget.value)
            setChoice(ALL_PARTITIONS)
          }}
        />
        <datalist id="group-topics">
          {topics.map((name) => (
            <option key={name} value={name} />
          ))}
        </datalist>
      </Field>
      <TargetFields goal={goal} onChange={setGoal} />
      {partitions.length > 0 && (
        <OffsetResetTable
          partitions={partitions}
          committed={group.offsets.filter((offset) => offset.topic === topic)}
          isShare={group.type === 'share'}
          moves={preview.data?.offsets ?? []}
          commonOffset={goal.target === 'offset' ? goal.offset : undefined}
          choice={choice}
          onChange={setChoice}
        />
      )}
      {group.type === 'share' && (
        <p>
          Every message from the new offset on is delivered again, including accepted ones. The delivery counts and
          totals of these partitions start from zero.
        </p>
      )}
      {problem !== undefined && (
        <p class="problem" role="status">
          {problem.message}
        </p>
      )}
    </FormDialog>
  )
}

function GroupWarnings({ group, skipped }: { readonly group: GroupDetail; readonly skipped: GroupOffset | undefined }) {
  return (
    <>
      {group.members > 0 && (
        <WarningBanner>
          Stop the group's consumers first. It still has {pluralize(group.members, 'member')}.
        </WarningBanner>
      )}
      {skipped !== undefined && <MovedWarning group={group} skipped={skipped} />}
    </>
  )
}

/** A consumer may commit as it stops. An offset that was chosen before may then move the group back. */
function MovedWarning({ group, skipped }: { readonly group: GroupDetail; readonly skipped: GroupOffset }) {
  const current = group.offsets.find((row) => row.topic === skipped.topic && row.partition === skipped.partition)
  if (current?.committed === skipped.committed) return null
  return (
    <WarningBanner>
      The committed offset of partition {skipped.partition} has changed since this dialog opened. Check the new offset.
    </WarningBanner>
  )
}

function TargetFields({ goal, onChange }: { readonly goal: Goal; readonly onChange: (goal: Goal) => void }) {
  const { target, time, offset } = goal
  return (
    <>
      <Field label="Reset to">
        <select value={target} onChange={(event) => onChange({ ...goal, target: event.currentTarget.value as Target })}>
          <option value="" disabled>
            Select a target
          </option>
          <option value="earliest">Earliest: consume everything again</option>
          <option value="latest">Latest: skip all existing messages</option>
          <option value="time">Timestamp: the first message at or after it</option>
          <option value="offset">Offset: for all partitions, or for each</option>
        </select>
      </Field>
      {target === 'time' && (
        <Field label="Time">
          <TimeInput value={time} onInput={(text) => onChange({ ...goal, time: text, timeMs: timeMsOf(text) })} />
        </Field>
      )}
      {target === 'offset' && (
        <Field
          label="Offset for all partitions"
          help="Or enter offsets in the table; a partition without one is not changed. An offset outside the log moves to its nearest end."
        >
          <OffsetInput
            label="Offset for all partitions"
            value={offset}
            onInput={(text) => onChange({ ...goal, offset: text })}
          />
        </Field>
      )}
    </>
  )
}

/** Undefined while the form is incomplete. */
function resetOf(
  form: Goal & { readonly topic: string; readonly choice: OffsetResetSelection; readonly partitionCount: number },
): OffsetReset | undefined {
  const { topic, target, choice, partitionCount } = form
  const all = Array.from({ length: partitionCount }, (_, partition) => partition)
  const partitions = all.filter((partition) => !choice.excluded.has(partition))
  if (target === '' || partitions.length === 0) return undefined
  const scope = partitions.length === all.length ? { topic } : { topic, partitions }
  if (target === 'time') return form.timeMs === undefined ? undefined : { ...scope, to: { time: form.timeMs } }
  if (target !== 'offset') return { ...scope, to: target }
  const typed = partitions
    .map((partition) => ({ partition, text: choice.offsets.get(partition) || form.offset }))
    .filter(({ text }) => text !== '')
  if (typed.length === 0) return undefined
  if (typed.every(({ text }) => text === form.offset)) {
    return { ...scope, to: { offset: Number(form.offset) } }
  }
  const offsets = typed.map(({ partition, text }) => ({ partition, offset: Number(text) }))
  return { topic, to: { offsets } }
}
