// The view of one transactional id: its transaction state, and the partitions whose last stable offset it blocks.

import { useState } from 'preact/hooks'
import type { TransactionDetail, TransactionRow } from '../api/types.ts'
import { href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { AbortTransaction } from '../parts/abort-transaction.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page, Panel } from '../parts/page.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { TransactionState } from '../parts/transaction-cells.tsx'
import { count, duration, UNKNOWN } from '../words/format.ts'

const REFRESH_MS = 2000

export function Transaction({ id }: { readonly id: string }) {
  const answer = useApiQuery(
    `transaction ${id}`,
    (api, signal) => api.get('/transactions/{transactionalId}', { transactionalId: id }, signal),
    REFRESH_MS,
  )
  const [aborting, setAborting] = useState<TransactionRow | undefined>(undefined)
  const isOngoing = answer.data?.state === 'Ongoing'
  return (
    <Page
      title={id}
      above={{ name: 'Transactions', href: href(['transactions']) }}
      actions={
        <button
          type="button"
          class="danger"
          disabled={!isOngoing}
          title={isOngoing ? undefined : 'Only an ongoing transaction can be aborted'}
          onClick={() => setAborting(answer.data)}
        >
          Abort
        </button>
      }
    >
      <QueryResultView answer={answer}>{(detail) => <About transaction={detail} />}</QueryResultView>
      {aborting && (
        <AbortTransaction transaction={aborting} onDone={answer.again} onClose={() => setAborting(undefined)} />
      )}
    </Page>
  )
}

function About({ transaction }: { readonly transaction: TransactionDetail }) {
  const { state, producerId, producerEpoch, coordinator, partitionsDetail } = transaction
  return (
    <>
      <p class="lead">
        <TransactionState state={state} />: {summary(transaction)} Producer {producerId}, epoch {producerEpoch}; the
        coordinator is node {coordinator}.
      </p>
      <Panel title="Partitions">
        {partitionsDetail.length === 0 ? (
          <EmptyPlaceholder title="No partition is waiting for this transaction" />
        ) : (
          <SortedTable
            label="Partitions"
            columns={columns}
            rows={partitionsDetail}
            keyOf={({ topic, partition }) => `${topic}/${partition}`}
          />
        )}
      </Panel>
    </>
  )
}

function summary({ state, openMs, timeoutMs }: TransactionDetail): string {
  if (openMs === null) return 'no transaction is open.'
  if (state === 'Ongoing') return `open for ${duration(openMs)}, with a timeout of ${duration(timeoutMs)}.`
  const outcome = state === 'PrepareCommit' ? 'committed' : 'aborted'
  return `${outcome}, and the partitions below still need their marker.`
}

const columns: readonly Column<TransactionDetail['partitionsDetail'][number]>[] = [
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
  {
    title: 'Last stable offset',
    value: (p) => p.lastStableOffset,
    show: (p) => count(p.lastStableOffset),
    number: true,
  },
  {
    title: 'High watermark',
    value: (p) => p.highWatermark,
    show: (p) => count(p.highWatermark),
    number: true,
    minor: true,
  },
  { title: 'Holds it back', value: ({ holdsBack }) => (holdsBack === null ? UNKNOWN : holdsBack ? 'yes' : 'no') },
]
