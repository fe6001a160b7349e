// Shows the current user at the bottom of the sidebar. Renders nothing if the node offers no login.

import { useState } from 'preact/hooks'
import { takeContinuedLogin, userDisplayName } from '../api/login.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { LoginDialog } from './login-dialog.tsx'

export function CurrentUser() {
  const { api, login } = useApp()
  const who = useObservable(login.who)
  const locked = useObservable(api.locked)
  const [continues] = useState(() => takeContinuedLogin() && who?.by === 'nothing')
  const [asked, setAsked] = useState(continues)
  if (locked) return <LoginDialog continues={continues} />
  if (who === undefined || (who.by === 'nothing' && who.ways.length === 0)) return null
  return (
    <p class="who">
      <span title={[who.principal, ...(who.groups ?? [])].join('\n')}>{userDisplayName(who)}</span>
      {(who.by === 'session' || (who.by === 'oauth' && api.hasToken)) && (
        <button type="button" class="quiet" onClick={() => void login.logOut()}>
          Log out
        </button>
      )}
      {who.by === 'nothing' && (
        <button type="button" class="quiet" onClick={() => setAsked(true)}>
          Log in
        </button>
      )}
      {asked && <LoginDialog continues={continues} onClose={() => setAsked(false)} />}
    </p>
  )
}
