// One group of any type: its lag, offsets, members and configs, and resetting its offsets.

import { useMemo, useState } from 'preact/hooks'
import { LAG_HISTORY } from '#foundation/base/features/group-progress.ts'
import type { GroupDetail, GroupOffset } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { Chart } from '../parts/chart.tsx'
import { FormDialog } from '../parts/dialog.tsx'
import { GroupConfigs } from '../parts/group-configs.tsx'
import { GroupMembers } from '../parts/group-members.tsx'
import { progressColumns, ProgressProblems } from '../parts/group-progress.tsx'
import { GroupState } from '../parts/group-state.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { QueueTable, useQueueStatuses } from '../parts/queue/queue-table.tsx'
import { DroppedJobsWarning, shareGroupColumns } from '../parts/queue/share-group.tsx'
import { ResetOffsets } from '../parts/reset-offsets.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { WarningBanner, EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { TopicLags } from '../parts/topic-lags.tsx'
import { count, pluralize } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'

const REFRESH_MS = 2000

export function Group({ id }: { readonly id: string }) {
  const group = useApiQuery(`group ${id}`, (api, signal) => api.get('/groups/{id}', { id }, signal), REFRESH_MS)
  const [dialog, setDialog] = useState<'reset' | 'delete' | undefined>(undefined)
  const [skipped, setSkipped] = useState<GroupOffset | undefined>(undefined)
  const { data } = group
  const busy = data === undefined || data.members > 0
  const why = busy ? 'Stop all consumers of this group first' : undefined
  const close = (): void => setDialog(undefined)
  return (
    <Page
      title={id}
      above={{ name: 'Consumer groups', href: href(['groups']) }}
      actions={
        <>
          <button type="button" disabled={busy} title={why} onClick={() => setDialog('reset')}>
            Reset offsets
          </button>
          <button type="button" class="danger" disabled={busy} title={why} onClick={() => setDialog('delete')}>
            Delete group
          </button>
        </>
      }
    >
      <QueryResultView answer={group}>{(detail) => <About group={detail} onSkip={setSkipped} />}</QueryResultView>
      {dialog === 'reset' && data !== undefined && <ResetOffsets group={data} onDone={group.again} onClose={close} />}
      {skipped !== undefined && data !== undefined && (
        <ResetOffsets group={data} skipped={skipped} onDone={group.again} onClose={() => setSkipped(undefined)} />
      )}
      {dialog === 'delete' && <DeleteGroup id={id} isShare={data?.type === 'share'} onClose={close} />}
    </Page>
  )
}

const TYPE_NAMES: Readonly<Record<GroupDetail['type'], string>> = {
  classic: 'Classic group',
  consumer: 'Consumer group (KIP-848)',
  share: 'Share group (queue)',
  streams: 'Streams group (KIP-1071)',
}

function About({ group, onSkip }: { readonly group: GroupDetail; readonly onSkip: (row: GroupOffset) => void }) {
  const { id, type, members, memberList, offsets, protocol, queue } = group
  const clients = new Map(memberList.map((member) => [member.id, member.clientId]))
  const offsetsName = queue === null ? 'committed offsets' : 'start offsets'
  const topics = queue === null ? [] : [...new Set(offsets.map(({ topic }) => topic))]
  const queues = topics.map((topic) => ({ topic, group: id, verdict: group }))
  const statuses = useQueueStatuses(queues)
  return (
    <>
      <p class="lead">
        <GroupState group={group} />
        {members > 0
          ? `: ${pluralize(members, 'member')}. Offsets can be reset only while the group has no members.`
          : `: no members. A consumer that joins resumes from the ${offsetsName}.`}{' '}
        <span class="badge">{TYPE_NAMES[type]}</span>{' '}
        {queue === null && protocol !== '' && (
          <span class="badge">
            assignor: <ClientSuppliedName text={protocol} />
          </span>
        )}
      </p>
      {group.notReadyReason !== undefined && (
        <WarningBanner>No tasks are assigned. {escapeInvisibleCharacters(group.notReadyReason)}</WarningBanner>
      )}
      <ProgressProblems group={group} onSkip={onSkip} />
      <UncommittedNote group={group} />
      {queue !== null && <DroppedJobsWarning totals={queue} />}
      {queues.length > 0 && (
        <Panel title="Queues" note="each queue's page has its jobs and its settings">
          <QueueTable queues={queues} statuses={statuses.data} />
        </Panel>
      )}
      <LagChart group={group} />
      <TopicLags offsets={offsets} />
      <Panel title="Offsets">
        {offsets.length === 0 ? (
          <EmptyPlaceholder title={`No ${offsetsName} yet`}>They appear once the group consumes.</EmptyPlaceholder>
        ) : (
          <SortedTable
            label="Offsets"
            columns={queue === null ? offsetColumns(clients) : shareColumns}
            rows={offsets}
            keyOf={({ topic, partition }) => `${topic}/${partition}`}
          />
        )}
      </Panel>
      {memberList.length > 0 && <GroupMembers members={memberList} />}
      {type !== 'classic' && (
        <GroupConfigs
          id={id}
          type={type}
          statuses={[...(statuses.data?.byKey.values() ?? [])]}
          onChanged={statuses.again}
        />
      )}
    </>
  )
}

/** Warns about partitions that have records but no committed offset. */
function UncommittedNote({ group: { uncommitted, type } }: { readonly group: GroupDetail }) {
  if (uncommitted === undefined || uncommitted.records === 0) return null
  const { partitions, records } = uncommitted
  return (
    <WarningBanner>
      The lag leaves out {pluralize(partitions, 'partition')} without a {type === 'share' ? 'start' : 'committed'}{' '}
      offset, with {records === null ? 'an unknown number of messages' : `up to ${pluralize(records, 'message')}`}.{' '}
      {type === 'share' ? "The group's share.auto.offset.reset" : "The consumer's auto.offset.reset"} decides whether
      they are read.
    </WarningBanner>
  )
}

function LagChart({ group: { lag, lagHistory } }: { readonly group: GroupDetail }) {
  const curves = useMemo(() => {
    const lags = [...lagHistory.slice(0, -1), lag]
    const nowMs = Date.now()
    return {
      times: lags.map((_, index) => (nowMs - (lags.length - 1 - index) * LAG_HISTORY.stepMs) / 1000),
      lines: [lags],
    }
  }, [lag, lagHistory])
  return (
    <Chart
      title="Lag"
      lines={[{ name: 'total lag in messages', colour: 2 }]}
      curves={curves}
      format={count}
      stepMin={1}
      now={count(lag)}
    />
  )
}

const placeColumns: readonly Column<GroupOffset>[] = [
  {
    title: 'Topic',
    value: ({ topic, partition }) => `${topic} ${partition}`,
    show: ({ topic }) => (
      <a href={href(['topics', topic])}>
        <ClientSuppliedName text={topic} />
      </a>
    ),
  },
  { title: 'Partition', value: ({ partition }) => partition, number: true },
]

const shareColumns: readonly Column<GroupOffset>[] = [
  ...placeColumns,
  { title: 'Start offset', value: (o) => o.committed, show: (o) => count(o.committed), number: true },
  ...shareGroupColumns,
  ...progressColumns,
]

function offsetColumns(clients: ReadonlyMap<string, string>): readonly Column<GroupOffset>[] {
  return [
    ...placeColumns,
    { title: 'Committed offset', value: (o) => o.committed, show: (o) => count(o.committed), number: true },
    { title: 'High watermark', value: (o) => o.end, show: (o) => count(o.end), number: true, minor: true },
    { title: 'Lag', value: (o) => o.lag, show: (o) => count(o.lag), number: true },
    {
      title: 'Assigned to',
      value: ({ member }) => (member === null ? null : escapeInvisibleCharacters(clients.get(member) ?? member)),
      minor: true,
    },
    ...progressColumns,
  ]
}

function DeleteGroup(props: { readonly id: string; readonly isShare: boolean; readonly onClose: () => void }) {
  const { id, isShare, onClose } = props
  const { api, done } = useApp()
  const act = async (consent: boolean): Promise<void> => {
    await api.send('DELETE', '/groups/{id}', { id, consent })
    done.say(`Deleted group ${escapeInvisibleCharacters(id)}.`)
    location.hash = href(['groups'])
  }
  return (
    <FormDialog
      title={`Delete group ${escapeInvisibleCharacters(id)}?`}
      action="Delete"
      danger
      act={act}
      onClose={onClose}
    >
      <p>
        {isShare
          ? 'Its start offsets, acknowledgements and delivery counts are deleted in every topic. ' +
            'A new group with this ID starts where share.auto.offset.reset says, so it may skip the messages that are waiting. ' +
            'The retention of a queue no longer waits for the jobs that this group has not finished.'
          : 'Its committed offsets are deleted in every topic. Messages are not affected.'}
      </p>
    </FormDialog>
  )
}
