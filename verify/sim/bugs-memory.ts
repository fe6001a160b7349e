// Planted errors of memory: bytes that a connection has delivered don't stay as they were.

import type { Connection, Network } from '../../src/env/network.ts'
import type { Bug } from './bugs.ts'

export const MEMORY_BUGS: readonly Bug[] = [
  {
    name: 'room-written-again',
    what: 'a connection that has put bytes into their place in a frame writes there once more, after they were checked',
    nodes: 3,
    wrap: () => (env) => {
      const listen: Network['listen'] = (address, accept, options) =>
        env.network.listen(address, (connection) => accept(writingAgain(connection)), options)
      const connect: Network['connect'] = (...given) => env.network.connect(...given)
      return { ...env, network: { connect, listen } }
    },
  },
]

function writingAgain(connection: Connection): Connection {
  const start = connection.start.bind(connection)
  let room: Uint8Array | undefined
  connection.start = (handlers) =>
    start({
      ...handlers,
      room: (bytesMin) => (room = handlers.room?.(bytesMin)),
      onData: (chunk) => {
        handlers.onData(chunk)
        if (room?.length === chunk.length) room.fill(0xff, -4)
      },
    })
  return connection
}
