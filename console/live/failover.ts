// Console failover: if the node that served the page is down, the page redirects to another node.

import type { ClusterStatus } from '../api/types.ts'
import { otherNodeAddresses } from './other-nodes.ts'

const PROBE_TIMEOUT_MS = 1500
/** The query parameter of the redirect URL that names the node that did not respond. */
const INSTEAD_OF = 'instead-of'

/**
 * Redirects to the first other node that responds. Does nothing if none does, or while a dialog has a form, whose input
 * could not follow the page to another origin.
 */
export async function failOverToOtherNode(cluster: ClusterStatus | undefined): Promise<void> {
  if (cluster === undefined) return
  const found = await firstToAnswer(otherNodeAddresses(cluster))
  if (found === undefined || (await isBalancedToReadyNode(cluster))) return
  if (document.querySelector('dialog[open] form') !== null) return
  const query = new URLSearchParams({ [INSTEAD_OF]: String(cluster.nodeId) })
  location.replace(`${location.protocol}//${found}/?${query.toString()}${location.hash}`)
}

/** Behind a load balancer the page stays, because its session cookie would not follow it to a node's own address. */
async function isBalancedToReadyNode({ nodes }: ClusterStatus): Promise<boolean> {
  if (nodes.some(({ http }) => http === location.host)) return false
  const probes = nodes.map(() => fetch('/readyz', { cache: 'no-store', signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) }))
  return (await Promise.allSettled(probes)).some((probe) => probe.status === 'fulfilled' && probe.value.ok)
}

async function firstToAnswer(addresses: readonly string[]): Promise<string | undefined> {
  const asked = addresses.map(async (address) => {
    // The cross-origin response is opaque, but any response shows that the node is up.
    await fetch(`${location.protocol}//${address}/livez`, {
      mode: 'no-cors',
      signal: AbortSignal.timeout(PROBE_TIMEOUT_MS),
    })
    return address
  })
  try {
    return await Promise.any(asked)
  } catch {
    return undefined // no node responded
  }
}

/**
 * Returns the notice to show after a failover, or '' if there was none. Removes the failover parameter from the URL.
 */
export function takeFailoverNotice(): string {
  const gone = new URLSearchParams(location.search).get(INSTEAD_OF)
  if (gone === null) return ''
  history.replaceState(null, '', `${location.pathname}${location.hash}`)
  return `Node ${Number(gone)} is not responding. The console has switched to another node.`
}
