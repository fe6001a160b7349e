// A simulation has no process that could exit early, so this test uses a real one.

import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { asNodeId } from '#foundation/base/brand.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Transport } from './transport.ts'

const SECRET = 'a long cluster secret'

test('a process that does nothing else lives until it has identified a peer that requires encryption', async (context) => {
  const peer = await Transport.open({
    env: nodeEnv(),
    self: { nodeId: asNodeId(1), directoryId: 'first', bootId: 'boot-1' },
    listen: { host: '127.0.0.1', port: 0 },
    peers: [{ nodeId: asNodeId(2), host: '127.0.0.1', port: 1 }],
    secret: Buffer.from(SECRET),
    encryption: 'required',
    frameBytesMax: 1024,
    handlers: { onFrame() {}, onPeerUp() {}, onPeerDown() {}, onDrain() {} },
  })
  context.after(() => peer.close())
  const script = `
    import { nodeEnv } from '${import.meta.resolve('#foundation/env/node/node-env.ts')}'
    import { identifyPeer } from '${import.meta.resolve('./identify-peer.ts')}'
    const caller = { env: nodeEnv(), self: { nodeId: 2, directoryId: 'second', bootId: 'boot-2' }, secret: Buffer.from('${SECRET}') }
    const to = { nodeId: 1, host: '127.0.0.1', port: ${peer.address.port} }
    for (let i = 0; i < 5; i++) console.log((await identifyPeer(caller, to)).bootId)`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script])
  assert.equal(stdout, 'boot-1\n'.repeat(5))
})
