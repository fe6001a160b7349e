// Lets all HTTP callers share one client's connections, although each request has its own caller's ACLs (law R19 in
// docs/laws.md).

import { withOverrides } from '#foundation/base/with-overrides.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'

/**
 * A view of `shared` whose connections name the requester (`encodeRequester`) in every request. The cached metadata
 * belongs to `shared`, which also refreshes it.
 */
export function clusterOnBehalfOf(shared: Cluster, onBehalfOf: string): Cluster {
  const view = (connection: BrokerConnection): BrokerConnection =>
    withOverrides(connection, {
      request: (api, body, options) => connection.request(api, body, { ...options, onBehalfOf }),
      send: (api, body, options) => connection.send(api, body, { ...options, onBehalfOf }),
    })
  return withOverrides(shared, {
    connectionTo: (node, lane) => shared.connectionTo(node, lane).then(view),
    anyConnection: (homeFirst) => shared.anyConnection(homeFirst).then(view),
    controllerConnection: (elsewhere) => shared.controllerConnection(elsewhere).then(view),
  })
}
