// The frame around every view: navigation, connection status, theme switch and keyboard shortcuts.

import { useState } from 'preact/hooks'
import { useApp } from './live/app.ts'
import { useKeyboardShortcuts } from './live/keys.ts'
import { href, useRoute } from './live/route.ts'
import { applyTheme, currentTheme, themes } from './live/theme.ts'
import { useObservable } from './live/use-observable.ts'
import { Help } from './parts/help.tsx'
import { CurrentUser } from './parts/current-user.tsx'
import { Menu } from './parts/menu.tsx'
import { viewGroups, views } from './views/views.ts'
import { formatZonedTime } from './words/format.ts'

export function Shell() {
  const { path, query } = useRoute()
  const [help, setHelp] = useState(false)
  useKeyboardShortcuts(views, () => setHelp(true))
  const [name = 'overview', ...rest] = path
  const view = views.find((view) => view.path === name)
  return (
    <div class="shell">
      <a class="skip" href="#main" onClick={skip}>
        Skip to content
      </a>
      <nav class="rail" aria-label="Views">
        <a class="brand" href={href([])}>
          <Mark />
          Chronik
        </a>
        <Menu groups={viewGroups} current={view} />
        <div class="rail-foot">
          <CurrentUser />
          <ConnectionLine />
          <ThemeSwitch />
          <button type="button" class="quiet" onClick={() => setHelp(true)}>
            Shortcuts <kbd>?</kbd>
          </button>
        </div>
      </nav>
      <main id="main" tabIndex={-1}>
        <ConnectionLostBanner />
        {view === undefined ? <Nowhere /> : <view.View key={JSON.stringify(path)} path={rest} query={query} />}
      </main>
      <Toast />
      {help && <Help views={views} onClose={() => setHelp(false)} />}
    </div>
  )
}

function skip(event: Event): void {
  event.preventDefault()
  document.getElementById('main')?.focus()
}

function Mark() {
  return (
    <svg viewBox="0 0 20 20" aria-hidden="true">
      <path d="M3 5h14M3 10h14M3 15h7" />
      <circle cx="15.5" cy="15" r="1.8" />
    </svg>
  )
}

function ConnectionLine() {
  const { live } = useApp()
  const connection = useObservable(live.connection)
  const cluster = useObservable(live.cluster)
  const node = cluster === undefined ? 'this node' : `node ${cluster.nodeId}`
  const words = {
    connecting: `Connecting to ${node} …`,
    live: `Live from ${node}`,
    lost: `${node} is not responding; retrying`,
    refused: 'not authorized to describe the cluster',
  }[connection]
  return (
    <p class={`connection ${connection}`} role="status">
      {words.charAt(0).toUpperCase() + words.slice(1)}
    </p>
  )
}

/** A banner that warns of stale data while the connection is lost. */
function ConnectionLostBanner() {
  const { live } = useApp()
  const connection = useObservable(live.connection)
  const cluster = useObservable(live.cluster)
  if (connection !== 'lost' || cluster === undefined) return null
  return (
    <section class="verdict bad silence" role="alert">
      <p class="headline">No updates since {formatZonedTime(live.heardMs)}</p>
      <p class="detail">
        Node {cluster.nodeId} is not responding, so this page may be out of date. The console keeps retrying
        {cluster.nodes.length > 1 && ', and switches to another node if it can reach one'}.
      </p>
    </section>
  )
}

function ThemeSwitch() {
  const [theme, setTheme] = useState(currentTheme())
  return (
    <fieldset class="switch">
      <legend class="hidden">Theme</legend>
      {themes.map((choice) => (
        <label key={choice}>
          <input
            type="radio"
            name="theme"
            checked={theme === choice}
            onChange={() => {
              setTheme(choice)
              applyTheme(choice)
            }}
          />
          {choice === 'system' ? 'Auto' : choice === 'light' ? 'Light' : 'Dark'}
        </label>
      ))}
    </fieldset>
  )
}

function Toast() {
  const text = useObservable(useApp().done.text)
  return (
    <div class={text === '' ? 'toast' : 'toast shown'} role="status">
      {text}
    </div>
  )
}

function Nowhere() {
  return (
    <div class="empty">
      <strong>Page not found</strong>
      <p>
        Go to the <a href={href([])}>overview</a>.
      </p>
    </div>
  )
}
