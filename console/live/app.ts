// What every view may use: the API, what changes by itself, and a line to tell the reader what was done.

import { createContext } from 'preact'
import { useContext } from 'preact/hooks'
import type { Api } from '../api/client.ts'
import type { Login } from '../api/login.ts'
import type { Lags } from './lags.ts'
import type { Live } from './live.ts'
import type { Notice } from './notice.ts'

export interface App {
  readonly api: Api
  readonly login: Login
  readonly live: Live
  readonly lags: Lags
  /** What was done last, in words; read aloud by screen readers. */
  readonly done: Notice
}

export const AppContext = createContext<App | undefined>(undefined)

export function useApp(): App {
  const app = useContext(AppContext)
  if (app === undefined) throw new Error('a view outside of the application')
  return app
}
