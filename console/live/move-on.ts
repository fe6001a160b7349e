// Where the node that served the page is gone, another one shows the same: the page moves there by itself.

import type { ClusterStatus } from '../api/types.ts'
import { othersOf } from './others.ts'

const LOOK_MS_MAX = 1500
/** In the address of the page that is moved to: the node that did not answer. */
const INSTEAD_OF = 'instead-of'

/** Leaves the page where another node answers; else nothing happens. */
export async function moveOn(cluster: ClusterStatus | undefined): Promise<void> {
  if (cluster === undefined) return
  const found = await firstToAnswer(othersOf(cluster))
  if (found === undefined) return
  const query = new URLSearchParams({ [INSTEAD_OF]: String(cluster.nodeId) })
  location.replace(`${location.protocol}//${found}/?${query.toString()}${location.hash}`)
}

async function firstToAnswer(addresses: readonly string[]): Promise<string | undefined> {
  const asked = addresses.map(async (address) => {
    // What it says is not for pages of other nodes; that it answers is enough.
    await fetch(`${location.protocol}//${address}/livez`, { mode: 'no-cors', signal: AbortSignal.timeout(LOOK_MS_MAX) })
    return address
  })
  try {
    return await Promise.any(asked)
  } catch {
    return undefined // none answers
  }
}

/** What a reader who was moved here should know; the address is as it was before. */
export function saidOnArrival(): string {
  const gone = new URLSearchParams(location.search).get(INSTEAD_OF)
  if (gone === null) return ''
  history.replaceState(null, '', `${location.pathname}${location.hash}`)
  return `Node ${Number(gone)} is not responding. The console has switched to another node.`
}
