// Where the reader is, kept in the address after the `#`, so that every view can be linked to, reloaded and gone back to.

import { useLayoutEffect, useState } from 'preact/hooks'

export interface Route {
  /** `#/topics/orders` is ['topics', 'orders']. */
  readonly path: readonly string[]
  readonly query: Readonly<Record<string, string>>
}

/** Stands for an empty name. In every other name, `=` is percent-encoded. */
const EMPTY_NAME = '='

function segmentOf(name: string): string {
  return name === '' ? EMPTY_NAME : encodeURIComponent(name)
}

/** A segment that somebody typed with a bare `%` is taken as it stands. */
function nameIn(segment: string): string {
  try {
    return segment === EMPTY_NAME ? '' : decodeURIComponent(segment)
  } catch {
    return segment
  }
}

export function routeOf(hash: string): Route {
  const [path = '', ...query] = hash.replace(/^#\/?/, '').split('?')
  return {
    path: path.split('/').filter(Boolean).map(nameIn),
    query: Object.fromEntries(new URLSearchParams(query.join('?'))),
  }
}

export function href(path: readonly string[], query: Readonly<Record<string, string>> = {}): string {
  const given = Object.entries(query).filter(([, value]) => value !== '')
  const tail = given.length === 0 ? '' : `?${new URLSearchParams(given).toString()}`
  return `#/${path.map(segmentOf).join('/')}${tail}`
}

export function useRoute(): Route {
  const [hash, setHash] = useState(location.hash)
  // It listens from the first drawing on, not from the next frame: no change may fall in between.
  useLayoutEffect(() => {
    const onChange = (): void => setHash(location.hash)
    addEventListener('hashchange', onChange)
    return () => removeEventListener('hashchange', onChange)
  }, [])
  return routeOf(hash)
}

/**
 * Changes a search or a filter of the view at `path`, without a new step in the browser's history. The caller may be late: the rest
 * stays as the address has it now, and nothing happens where the reader has left the view.
 */
export function changeQuery(path: readonly string[], changed: Readonly<Record<string, string>>): void {
  const now = routeOf(location.hash)
  if (path.some((part, i) => part !== now.path[i])) return
  history.replaceState(null, '', href(now.path, { ...now.query, ...changed }))
  dispatchEvent(new HashChangeEvent('hashchange'))
}
