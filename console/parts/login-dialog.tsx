// The login dialog: single sign-on, user name and password, or a token. Scripts cannot read the session cookie, and the
// token is stored for this tab only.

import { useEffect, useRef, useState } from 'preact/hooks'
import { ApiError } from '../api/client.ts'
import { useApp } from '../live/app.ts'
import { useObservable } from '../live/use-observable.ts'
import { Field } from './dialog.tsx'

const NOT_TAKEN = 'Authentication failed. Check what you entered.'

/** The ways to log in, the preferred one first. */
const LABELS = {
  oidc: { choose: 'Use single sign-on', submit: 'Log in with single sign-on' },
  password: { choose: 'Use a password', submit: 'Log in' },
  token: { choose: 'Use the token', submit: 'Continue' },
  oauth: { choose: 'Use an access token', submit: 'Continue' },
} as const
type Way = keyof typeof LABELS

const SECRET_HELP = {
  password: 'You stay logged in until your session expires, or until you log out.',
  token: 'The token is in the file named by http.token.file on the node. This tab keeps it until you close it.',
  oauth: 'An access token of your identity provider. This tab keeps it until you close it.',
} as const

const NO_WAY =
  "This node accepts no password, token or single sign-on, and the console can't use a Kerberos ticket. If the node " +
  'uses mTLS, present a client certificate. Otherwise set http.token.file, or create a user with "chronik user add".'

/** Pasting an access token is offered only where the console can't get one itself. */
const offeredWays = (ways: readonly Way[]): Way[] =>
  (Object.keys(LABELS) as Way[]).filter((way) => ways.includes(way) && !(way === 'oauth' && ways.includes('oidc')))

/**
 * Without `onClose`, the dialog cannot be dismissed until the user logs in. With `continues`, single sign-on begins at
 * once.
 */
export function LoginDialog({ onClose, continues }: { readonly onClose?: () => void; readonly continues: boolean }) {
  const { api, login } = useApp()
  const ways = offeredWays(useObservable(login.who)?.ways ?? ['token'])
  const [chosen, setWay] = useState<Way>()
  const way = chosen ?? ways[0]
  const [user, setUser] = useState('')
  const [secret, setSecret] = useState('')
  const [problem, setProblem] = useState('')
  const [busy, setBusy] = useState(false)
  const dialog = useRef<HTMLDialogElement>(null)
  useEffect(() => {
    dialog.current?.showModal()
    // The node's login methods may have changed since the page loaded.
    void login.awaitSession()
    if (continues && way === 'oidc') void submit()
  }, [])
  const submit = async (): Promise<void> => {
    setBusy(true)
    try {
      if (way === 'oidc') return await login.logInWithProvider()
      await (way === 'password' ? login.logIn(user, secret) : login.useToken(secret.trim()))
      if (api.locked.value) setProblem(NOT_TAKEN)
      else onClose?.()
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      setProblem(`${error.message.charAt(0).toUpperCase()}${error.message.slice(1)}.`)
    } finally {
      setBusy(false)
    }
  }
  const others = ways.filter((candidate) => candidate !== way)
  return (
    <dialog
      ref={dialog}
      aria-label="Log in"
      onCancel={(event) => onClose === undefined && event.preventDefault()}
      onClose={onClose}
    >
      <h2>{way === 'token' ? 'This node requires a token' : 'Log in'}</h2>
      {way === undefined && <p>{NO_WAY}</p>}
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
        {way === 'oidc' && <p>Your identity provider confirms who you are, and sends you back to this page.</p>}
        {way !== undefined && way !== 'oidc' && <Secret way={way} value={secret} set={setSecret} key={way} />}
        <footer>
          {others.map((other) => (
            <button key={other} type="button" onClick={() => setWay(other)}>
              {LABELS[other].choose}
            </button>
          ))}
          {onClose !== undefined && (
            <button type="button" onClick={onClose}>
              Cancel
            </button>
          )}
          {way !== undefined && (
            <button type="submit" class="primary" disabled={busy} autofocus={way === 'oidc'}>
              {LABELS[way].submit}
            </button>
          )}
        </footer>
      </form>
    </dialog>
  )
}

function Secret(props: {
  readonly way: keyof typeof SECRET_HELP
  readonly value: string
  readonly set: (value: string) => void
}) {
  const isToken = props.way !== 'password'
  return (
    <Field label={isToken ? 'Token' : 'Password'} help={SECRET_HELP[props.way]}>
      <input
        type="password"
        autocomplete={isToken ? 'off' : 'current-password'}
        required
        value={props.value}
        onInput={(event) => props.set(event.currentTarget.value)}
      />
    </Field>
  )
}
