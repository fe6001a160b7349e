// The client quota view: lists, sets and removes quotas by user, client ID or IP address.

import { useState } from 'preact/hooks'
import type { QuotaRow } from '../api/types.ts'
import { changeQuery } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page } from '../parts/page.tsx'
import { DeleteQuotas, QuotaDialog } from '../parts/quota-dialogs.tsx'
import { actionsColumn } from '../parts/row-actions.tsx'
import { Search } from '../parts/search.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { entityText, QUOTA_TYPES, quotaText } from '../words/quota.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 15_000

type Open = { readonly dialog: 'create' } | { readonly dialog: 'edit' | 'delete'; readonly row: QuotaRow }

const nameOf = ({ entity }: QuotaRow): string => entityText(entity)

/** Quota types that no entity uses get no column. */
function columnsOf(rows: readonly QuotaRow[]): readonly Column<QuotaRow>[] {
  const used = QUOTA_TYPES.filter(({ name }) => rows.some(({ values }) => name in values))
  return [
    { title: 'Applies to', value: nameOf, show: (row) => <ClientSuppliedName text={nameOf(row)} /> },
    ...used.map((type) => ({
      title: type.label,
      value: ({ values }: QuotaRow) => values[type.name] ?? null,
      show: ({ values }: QuotaRow) => quotaText(type, values[type.name]),
      number: true,
    })),
  ]
}

export function Quotas({ query: { search = '' } }: ViewProps) {
  const quotas = useApiQuery('quotas', (api, signal) => api.get('/quotas', {}, signal), REFRESH_MS)
  const [open, setOpen] = useState<Open>()
  const dialogProps = { onDone: quotas.again, onClose: () => setOpen(undefined) }
  const actions = actionsColumn(nameOf, {
    Edit: (row) => setOpen({ dialog: 'edit', row }),
    Delete: (row) => setOpen({ dialog: 'delete', row }),
  })
  return (
    <Page
      title="Quotas"
      actions={
        <button type="button" class="primary" onClick={() => setOpen({ dialog: 'create' })}>
          Create quota
        </button>
      }
    >
      <p class="lead">
        Each node throttles a client that exceeds its quota on that node. The most specific quota applies.
      </p>
      <div class="tools">
        <Search
          label="Find a user, client ID or IP address"
          value={search}
          onChange={(text) => changeQuery(['quotas'], { search: text })}
        />
      </div>
      <QueryResultView answer={quotas}>
        {({ quotas: all }) => {
          const found = all.filter((row) => nameOf(row).toLowerCase().includes(search.toLowerCase()))
          if (found.length === 0) {
            return <EmptyPlaceholder title={all.length === 0 ? 'There are no quotas yet' : 'No quota matches'} />
          }
          return (
            <SortedTable
              label="Quotas"
              columns={[...columnsOf(all), actions]}
              rows={found}
              keyOf={({ entity }) => JSON.stringify(entity)}
              first={search}
            />
          )
        }}
      </QueryResultView>
      {open?.dialog === 'create' && <QuotaDialog existing={undefined} {...dialogProps} />}
      {open?.dialog === 'edit' && <QuotaDialog existing={open.row} {...dialogProps} />}
      {open?.dialog === 'delete' && <DeleteQuotas row={open.row} {...dialogProps} />}
    </Page>
  )
}
