// How a transaction appears in a table: its id as a link, its state, and the button that aborts it.

import type { TransactionRow } from '../api/types.ts'
import { href } from '../live/route.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { ClientSuppliedName } from './name.tsx'

export function TransactionLink({ id }: { readonly id: string }) {
  return (
    <a href={href(['transactions', id])}>
      <ClientSuppliedName text={id} />
    </a>
  )
}

export function TransactionState({ state }: { readonly state: string }) {
  const mood = state === 'Ongoing' ? 'good' : state.startsWith('Prepare') ? 'warn' : ''
  return <span class={`mark ${mood}`}>{state}</span>
}

/** Renders nothing unless the transaction is still undecided. */
export function AbortButton(props: {
  readonly transaction: TransactionRow | null
  readonly onAbort: (transaction: TransactionRow) => void
}) {
  const { transaction, onAbort } = props
  if (transaction?.state !== 'Ongoing') return null
  return (
    <span class="row-actions">
      <button
        type="button"
        aria-label={`Abort: ${escapeInvisibleCharacters(transaction.transactionalId)}`}
        onClick={() => onAbort(transaction)}
      >
        Abort
      </button>
    </span>
  )
}
