// The entry point of the web console.

import { render } from 'preact'
import { Api } from './api/client.ts'
import { Login } from './api/login.ts'
import { AppContext } from './live/app.ts'
import { LiveCluster } from './live/live.ts'
import { takeFailoverNotice } from './live/failover.ts'
import { Notice } from './live/notice.ts'
import { applyTheme } from './live/theme.ts'
import { Shell } from './shell.tsx'

const SESSION_WAIT_MS = 2000

applyTheme()
const api = new Api()
const login = new Login(api)
const live = new LiveCluster(api)
const done = new Notice()
const arrival = takeFailoverNotice()
const root = document.getElementById('app')
if (root === null) throw new Error('the page has no place for the console')
// Load the session first, because every view's requests would fail if a login is required.
await Promise.race([login.awaitSession(), new Promise((resolve) => setTimeout(resolve, SESSION_WAIT_MS))])
render(
  <AppContext.Provider value={{ api, login, live, done }}>
    <Shell />
  </AppContext.Provider>,
  root,
)
done.say(arrival)
void live.run()
