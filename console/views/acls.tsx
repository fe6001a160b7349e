// The ACL view: lists, filters, creates, edits and deletes ACLs.

import { useState } from 'preact/hooks'
import type { Acl } from '../api/types.ts'
import { changeQuery } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { AclDialog, DeleteAcl } from '../parts/acl-dialogs.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page } from '../parts/page.tsx'
import { actionsColumn } from '../parts/row-actions.tsx'
import { Search } from '../parts/search.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { ACL_RESOURCES, aclKey, aclLabel, describeAcl } from '../words/acl.ts'
import { sorted } from '../words/order.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 15_000
const EVERY_USER = 'User:*'

type Open = { readonly dialog: 'create' } | { readonly dialog: 'edit' | 'delete'; readonly acl: Acl }

const columns: readonly Column<Acl>[] = [
  { title: 'Principal', value: (acl) => acl.principal, show: (acl) => <ClientSuppliedName text={acl.principal} /> },
  {
    title: 'Permission',
    value: ({ permission }) => permission,
    show: ({ permission }) => (
      <span class={`mark ${permission === 'allow' ? 'good' : 'bad'}`}>{aclLabel(permission)}</span>
    ),
  },
  { title: 'Operation', value: ({ operation }) => aclLabel(operation) },
  { title: 'Resource type', value: ({ resource }) => ACL_RESOURCES[resource].label },
  { title: 'Resource name', value: ({ name }) => name, show: ({ name }) => <ClientSuppliedName text={name} /> },
  { title: 'Pattern', value: ({ prefix }) => (prefix ? 'Prefixed' : 'Literal') },
  { title: 'Host', value: ({ host }) => host, show: ({ host }) => <ClientSuppliedName text={host} /> },
]

/** The tie-breaking sort key for ACLs that are equal in the sorted column. */
const byResource = ({ resource, name, operation }: Acl): string => `${resource} ${name} ${operation}`

export function Acls({ query: { search = '', principal = '' } }: ViewProps) {
  const acls = useApiQuery('acls', (api, signal) => api.get('/acls', {}, signal), REFRESH_MS)
  const [open, setOpen] = useState<Open>()
  if (acls.error?.code === 'SECURITY_DISABLED') return <Disabled />
  const dialogProps = { onChanged: acls.again, onClose: () => setOpen(undefined) }
  const actions = actionsColumn(describeAcl, {
    Edit: (acl) => setOpen({ dialog: 'edit', acl }),
    Delete: (acl) => setOpen({ dialog: 'delete', acl }),
  })
  const matches = (acl: Acl): boolean =>
    (principal === '' || acl.principal === principal || acl.principal === EVERY_USER) &&
    describeAcl(acl).toLowerCase().includes(search.toLowerCase())
  return (
    <Page
      title="ACLs"
      actions={
        <button type="button" class="primary" onClick={() => setOpen({ dialog: 'create' })}>
          Create ACL
        </button>
      }
    >
      <p class="lead">A Deny ACL overrides an Allow ACL. ACLs do not apply to super users.</p>
      <div class="tools">
        <Search
          label="Find by principal, resource or operation"
          value={search}
          onChange={(text) => changeQuery(['acls'], { search: text })}
        />
        {principal !== '' && (
          <>
            <span>
              ACLs for <ClientSuppliedName text={principal} /> and {EVERY_USER}
            </span>
            <button type="button" onClick={() => changeQuery(['acls'], { principal: '' })}>
              Show all
            </button>
          </>
        )}
      </div>
      <QueryResultView answer={acls}>
        {({ acls: all }) => {
          const found = sorted(all.filter(matches), byResource, false)
          if (found.length === 0) {
            return <EmptyPlaceholder title={all.length === 0 ? 'There are no ACLs yet' : 'No ACL matches'} />
          }
          return <SortedTable label="ACLs" columns={[...columns, actions]} rows={found} keyOf={aclKey} first={search} />
        }}
      </QueryResultView>
      {open?.dialog === 'create' && <AclDialog existing={undefined} principal={principal} {...dialogProps} />}
      {open?.dialog === 'edit' && <AclDialog existing={open.acl} principal={principal} {...dialogProps} />}
      {open?.dialog === 'delete' && <DeleteAcl acl={open.acl} {...dialogProps} />}
    </Page>
  )
}

function Disabled() {
  return (
    <Page title="ACLs">
      <EmptyPlaceholder title="Authorization is disabled">
        Every client that can connect may do everything. To use ACLs, set <code>authorizer.class.name</code> on all
        nodes.
      </EmptyPlaceholder>
    </Page>
  )
}
