// The SCRAM user view: lists, creates and deletes users, and changes passwords.

import { useState } from 'preact/hooks'
import { invalidInputError } from '../api/client.ts'
import type { UserRow } from '../api/types.ts'
import { useApp } from '../live/app.ts'
import { changeQuery, href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { Field, FormDialog } from '../parts/dialog.tsx'
import { ClientSuppliedName } from '../parts/name.tsx'
import { Page } from '../parts/page.tsx'
import { actionsColumn } from '../parts/row-actions.tsx'
import { Search } from '../parts/search.tsx'
import { type Column, SortedTable } from '../parts/sorting.tsx'
import { EmptyPlaceholder, QueryResultView } from '../parts/state.tsx'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import type { ViewProps } from './views.ts'

const REFRESH_MS = 15_000

type Open = { readonly dialog: 'create' } | { readonly dialog: 'password' | 'delete'; readonly name: string }

export function Users({ query: { search = '' } }: ViewProps) {
  const users = useApiQuery('users', (api, signal) => api.get('/users', {}, signal), REFRESH_MS)
  const [open, setOpen] = useState<Open>()
  const dialogProps = { onDone: users.again, onClose: () => setOpen(undefined) }
  const columns: readonly Column<UserRow>[] = [
    { title: 'User', value: ({ name }) => name, show: ({ name }) => <ClientSuppliedName text={name} /> },
    { title: 'SASL mechanisms', value: ({ mechanisms }) => mechanisms.join(', '), minor: true },
    { title: 'ACLs', show: ({ name }) => <a href={href(['acls'], { principal: `User:${name}` })}>Show ACLs</a> },
    actionsColumn(({ name }) => escapeInvisibleCharacters(name), {
      'Change password': ({ name }) => setOpen({ dialog: 'password', name }),
      Delete: ({ name }) => setOpen({ dialog: 'delete', name }),
    }),
  ]
  return (
    <Page
      title="Users"
      actions={
        <button type="button" class="primary" onClick={() => setOpen({ dialog: 'create' })}>
          Create user
        </button>
      }
    >
      <p class="lead">
        These users authenticate with SASL/SCRAM or SASL/PLAIN. Principals from mTLS or OAuth are not listed here.
      </p>
      <div class="tools">
        <Search label="Find a user" value={search} onChange={(text) => changeQuery(['users'], { search: text })} />
      </div>
      <QueryResultView answer={users}>
        {({ users: all }) => {
          const found = all.filter(({ name }) => name.toLowerCase().includes(search.toLowerCase()))
          if (found.length === 0) {
            return <EmptyPlaceholder title={all.length === 0 ? 'There are no users yet' : 'No user matches'} />
          }
          return <SortedTable label="Users" columns={columns} rows={found} keyOf={({ name }) => name} first={search} />
        }}
      </QueryResultView>
      {open?.dialog === 'create' && <PasswordDialog existing={undefined} {...dialogProps} />}
      {open?.dialog === 'password' && <PasswordDialog existing={open.name} {...dialogProps} />}
      {open?.dialog === 'delete' && <DeleteUser name={open.name} {...dialogProps} />}
    </Page>
  )
}

interface DialogProps {
  readonly onDone: () => void
  readonly onClose: () => void
}

/** Changes the password of the `existing` user, or creates a new user. */
function PasswordDialog({ existing, onDone, onClose }: DialogProps & { readonly existing: string | undefined }) {
  const { api, done } = useApp()
  const [name, setName] = useState(existing ?? '')
  const [password, setPassword] = useState('')
  const [repeated, setRepeated] = useState('')
  const isNew = existing === undefined
  const act = async (): Promise<void> => {
    if (password !== repeated) throw invalidInputError('The two passwords do not match.')
    if (isNew) await api.send('POST', '/users', { name, password })
    else await api.send('PATCH', '/users/{name}', { name, password })
    done.say(`${isNew ? 'Created user' : 'Changed the password of'} ${escapeInvisibleCharacters(name)}.`)
    onDone()
  }
  const passwordInput = (value: string, set: (value: string) => void) => (
    <input
      type="password"
      required
      autocomplete="new-password"
      value={value}
      onInput={(event) => set(event.currentTarget.value)}
    />
  )
  return (
    <FormDialog
      title={isNew ? 'Create user' : `Change the password of ${escapeInvisibleCharacters(name)}`}
      action={isNew ? 'Create' : 'Save'}
      act={act}
      onClose={onClose}
    >
      {!isSecureContext && <p class="problem">This page does not use TLS, so the password is sent unencrypted.</p>}
      {isNew ? (
        <Field label="User name" help="In ACLs, the principal is User: followed by this name.">
          <input
            required
            autofocus
            autocomplete="off"
            spellcheck={false}
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </Field>
      ) : (
        <p>The old password stops working at once, and clients that use it are disconnected.</p>
      )}
      <Field label="Password">{passwordInput(password, setPassword)}</Field>
      <Field label="Repeat the password">{passwordInput(repeated, setRepeated)}</Field>
    </FormDialog>
  )
}

function DeleteUser({ name, onDone, onClose }: DialogProps & { readonly name: string }) {
  const { api, login, done } = useApp()
  const act = async (): Promise<void> => {
    await api.send('DELETE', '/users/{name}', { name })
    done.say(`Deleted user ${escapeInvisibleCharacters(name)}.`)
    onDone()
  }
  return (
    <FormDialog
      title={`Delete user ${escapeInvisibleCharacters(name)}?`}
      action="Delete"
      danger
      act={act}
      onClose={onClose}
    >
      <p>
        The user can no longer authenticate, and its delegation tokens are deleted. Its ACLs and quotas are kept, and
        apply to a new user with the same name.
      </p>
      {login.who.value?.principal === `User:${name}` && (
        <p class="problem">You are logged in as this user, and will lose access.</p>
      )}
    </FormDialog>
  )
}
