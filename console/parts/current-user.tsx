// Shows the current user at the bottom of the sidebar. Renders nothing if the node offers no login.

import { useState } from 'preact/hooks'
import { userDisplayName } from '../api/login.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { LoginDialog } from './login-dialog.tsx'

export function CurrentUser() {
  const { api, login } = useApp()
  const who = useObservable(login.who)
  const locked = useObservable(api.locked)
  const [asked, setAsked] = useState(false)
  if (locked) return <LoginDialog />
  if (who === undefined || (who.by === 'nothing' && who.ways.length === 0)) return null
  return (
    <p class="who">
      <span title={who.principal ?? ''}>{userDisplayName(who)}</span>
      {who.by === 'session' && (
        <button type="button" class="quiet" onClick={() => void login.logOut()}>
          Log out
        </button>
      )}
      {who.by === 'nothing' && (
        <button type="button" class="quiet" onClick={() => setAsked(true)}>
          Log in
        </button>
      )}
      {asked && <LoginDialog onClose={() => setAsked(false)} />}
    </p>
  )
}
