// Tests specific to the real network.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Connection } from '../network.ts'
import { NodeNetwork } from './node-network.ts'
import { plainHost } from './plain-host.ts'

test('an IPv4 client has a plain IPv4 address, even on a dual-stack listener', async (t) => {
  assert.equal(plainHost('::ffff:10.0.0.7'), '10.0.0.7')
  assert.equal(plainHost('::FFFF:10.0.0.7'), '10.0.0.7')
  assert.equal(plainHost('::ffff:a00:7'), '::ffff:a00:7')
  assert.equal(plainHost('fd00::7'), 'fd00::7')
  assert.equal(plainHost(undefined), '')
  const network = new NodeNetwork()
  const accepted: Connection[] = []
  const listener = await network
    .listen({ host: '::', port: 0 }, (connection) => {
      connection.start({ onData: () => {}, onClose: () => {} })
      accepted.push(connection)
    })
    .catch(() => undefined)
  if (listener === undefined) return t.skip('this machine has no IPv6')
  const client = await network.connect({ host: '127.0.0.1', port: listener.address.port })
  const ended = new Promise<void>((resolve) => {
    client.start({ onData: () => {}, onClose: () => resolve() })
  })
  while (accepted.length === 0) await new Promise((resolve) => setImmediate(resolve))
  const [connection] = accepted
  assert.deepEqual([connection?.remote.host, connection?.local.host], ['127.0.0.1', '127.0.0.1'])
  connection?.close()
  await ended
  await listener.close()
  return undefined
})
