// The login dialog: user name and password, or a token if the node requires one. Scripts cannot read the session cookie, and the
// token is stored for this tab only.

import { useEffect, useRef, useState } from 'preact/hooks'
import { ApiError } from '../api/client.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { Field } from './dialog.tsx'

const NOT_TAKEN = 'Authentication failed. Check what you entered.'

/** Without `onClose`, the dialog cannot be dismissed until the user logs in. */
export function LoginDialog({ onClose }: { readonly onClose?: () => void }) {
  const { api, login } = useApp()
  const ways = useObservable(login.who)?.ways ?? ['token']
  const [chosen, setWay] = useState<(typeof ways)[number]>()
  const way = chosen ?? ways[0]
  const [user, setUser] = useState('')
  const [secret, setSecret] = useState('')
  const [problem, setProblem] = useState('')
  const [busy, setBusy] = useState(false)
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    dialog.current?.showModal()
    // Reload the session, because the node may not have reported its login methods when the page loaded.
    void login.loadSession()
  }, [])
  const submit = async (): Promise<void> => {
    setBusy(true)
    try {
      if (way === 'token') await login.useToken(secret.trim())
      else await login.logIn(user, secret)
      if (api.locked.value) setProblem(NOT_TAKEN)
      else onClose?.()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      setProblem(`${error.message.charAt(0).toUpperCase()}${error.message.slice(1)}.`)
    }
    setBusy(false)
  }
  const other = ways.find((one) => one !== way)
  return (
    <dialog
      ref={dialog}
      aria-label="Log in"
      onCancel={(event) => onClose === undefined && event.preventDefault()}
      onClose={onClose}
    >
      <h2>{way === 'token' ? 'This node requires a token' : 'Log in'}</h2>
      {way === undefined && <p>This node requires a client certificate (mTLS).</p>}
      <form
        onSubmit={(event) => {
          event.preventDefault()
          void submit()
        }}
      >
        {problem !== '' && (
          <p class="problem" role="alert">
            {problem}
          </p>
        )}
        {way !== undefined && !isSecureContext && (
          <p class="problem">This page does not use TLS, so your credentials are sent unencrypted.</p>
        )}
        {way === 'password' && (
          <Field label="User" help="The same user name as for SASL.">
            <input
              autocomplete="username"
              required
              value={user}
              onInput={(event) => setUser(event.currentTarget.value)}
            />
          </Field>
        )}
        {way !== undefined && <Secret isToken={way === 'token'} value={secret} set={setSecret} key={way} />}
        <footer>
          {other !== undefined && (
            <button type="button" onClick={() => setWay(other)}>
              {other === 'token' ? 'Use the token' : 'Use a password'}
            </button>
          )}
          {onClose !== undefined && (
            <button type="button" onClick={onClose}>
              Cancel
            </button>
          )}
          {way !== undefined && (
            <button type="submit" class="primary" disabled={busy}>
              {way === 'token' ? 'Continue' : 'Log in'}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  )
}

function Secret(props: { readonly isToken: boolean; readonly value: string; readonly set: (value: string) => void }) {
  const help = props.isToken
    ? 'The token is in the file named by http.token.file on the node. This tab keeps it until you close it.'
    : 'You stay logged in to this node for several hours, or until you log out.'
  return (
    <Field label={props.isToken ? 'Token' : 'Password'} help={help}>
      <input
        type="password"
        autocomplete={props.isToken ? 'off' : 'current-password'}
        required
        value={props.value}
        onInput={(event) => props.set(event.currentTarget.value)}
      />
    </Field>
  )
}
