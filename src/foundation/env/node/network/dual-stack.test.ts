// Tests the listeners that serve IPv4 and IPv6, over loopback.

import assert from 'node:assert/strict'
import { networkInterfaces } from 'node:os'
import { describe, test, type TestContext } from 'node:test'
import type { Connection, ConnectOptions, ListenAddress, ListenOptions } from '../../network.ts'
import { NodeHttp } from '../http/node-http.ts'
import { TestAuthority } from '../testing/certificates.ts'
import { NodeNetwork } from './node-network.ts'

const network = new NodeNetwork()
const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === '::1'))

function drop(connection: Connection): void {
  connection.start({ onData: () => {}, onClose: () => {} })
  connection.destroy()
}

async function listen(t: TestContext, address: ListenAddress, options?: ListenOptions) {
  let accepted = Promise.withResolvers<Connection>()
  const listener = await network.listen(address, (connection) => accepted.resolve(connection), options)
  t.after(() => listener.close())
  /** The address under which the listener sees a client that connects to `host`. */
  const seenVia = async (host: string, connectOptions?: ConnectOptions): Promise<string> => {
    accepted = Promise.withResolvers()
    const near = await network.connect({ host, port: listener.address.port }, connectOptions)
    const far = await accepted.promise
    for (const connection of [near, far]) drop(connection)
    return far.remote.host
  }
  return { listener, seenVia }
}

describe('a listener', { skip: !hasIpv6 && 'this machine has no ::1' }, () => {
  for (const host of ['127.0.0.1', '0.0.0.0']) {
    test(`on ${host} serves IPv6 only if it is dual-stack, and a local client has one address`, async (t) => {
      const { listener, seenVia } = await listen(t, { host, port: 0, dualStack: true })
      assert.deepEqual([await seenVia('127.0.0.1'), await seenVia('::1')], ['127.0.0.1', '127.0.0.1'])
      await listener.close()
      await assert.rejects(seenVia('::1'), { code: 'ECONNREFUSED' })
      await assert.rejects((await listen(t, { host, port: 0, dualStack: false })).seenVia('::1'), {
        code: 'ECONNREFUSED',
      })
    })
  }

  test('serves both families by default on 127.0.0.1 and localhost, but not on 0.0.0.0', async (t) => {
    for (const host of ['127.0.0.1', 'localhost']) {
      const { seenVia } = await listen(t, { host, port: 0 })
      assert.equal(await seenVia('127.0.0.1'), await seenVia('::1'))
    }
    await assert.rejects((await listen(t, { host: '0.0.0.0', port: 0 })).seenVia('::1'), { code: 'ECONNREFUSED' })
  })

  test('encrypts in both families', async (t) => {
    const address = { host: '127.0.0.1', port: 0, dualStack: true }
    const authority = new TestAuthority('ca')
    const withTls = await listen(t, address, { tls: { identity: authority.identity('node', ['::1']) } })
    assert.equal(await withTls.seenVia('::1', { tls: { authorities: authority.certificate } }), '127.0.0.1')
    const key = new Uint8Array(32).fill(1)
    const withKey = await listen(t, address, { sharedKey: { key } })
    assert.equal(await withKey.seenVia('::1', { sharedKey: key }), '127.0.0.1')
  })

  test('whose IPv6 port is taken serves IPv4, and warns', async (t) => {
    for (const host of ['127.0.0.1', 'localhost']) {
      // The first listener proves that the port is free in both families.
      const probe = (await listen(t, { host: '127.0.0.1', port: 0, dualStack: true })).listener
      const { port } = probe.address
      await probe.close()
      await listen(t, { host: '::1', port })
      const { listener, seenVia } = await listen(t, { host, port, dualStack: true })
      assert.match(listener.warning ?? '', /but not on \[::1\]:\d+ \(EADDRINUSE\)/)
      assert.equal(await seenVia('127.0.0.1'), '127.0.0.1')
    }
  })

  test('for HTTP serves both families, and closes both', async () => {
    const listener = await new NodeHttp().listen({ host: '127.0.0.1', port: 0, dualStack: true }, ({ remoteHost }) => ({
      status: 200,
      contentType: 'text/plain',
      body: remoteHost,
    }))
    const { port } = listener.address
    try {
      const response = await fetch(`http://[::1]:${port}/`)
      assert.equal(await response.text(), '127.0.0.1')
    } finally {
      await listener.close()
    }
    await assert.rejects(network.connect({ host: '::1', port }), { code: 'ECONNREFUSED' })
  })
})
