// Falls back to a free HTTP port when a node stands in for a Kafka container. Kafka has no HTTP port, so a compose file
// assigns none. Brokers that share the host's network would otherwise all need the same default port.

import { hostPort } from '#foundation/base/hosts.ts'
import { NetError } from '#foundation/env/network.ts'
import type { NodeOptions } from '../options/start.ts'

export async function startOnFreeHttpPort<Node>(
  options: NodeOptions,
  start: (options: NodeOptions) => Promise<Node>,
  say: (text: string) => void,
): Promise<Node> {
  const { http, listeners } = options
  if (http === undefined) return start(options)
  if (!listeners.some(({ port }) => port === http.port)) {
    try {
      return await start(options)
    } catch (error) {
      const isTaken = error instanceof NetError && error.code === 'EADDRINUSE'
      if (!isTaken || !error.message.startsWith(`listen on ${hostPort(http)}: `)) throw error
    }
  }
  say(`port ${http.port} is in use, so this node serves HTTP on a free port; to choose one, set CHRONIK_HTTP=host:port`)
  return start({ ...options, http: { ...http, port: 0 } })
}
