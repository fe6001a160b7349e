// Tests that a cut link holds back bytes in the cut direction only, and delivers them once it is healed.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import { test, type TestContext } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { RaftLinkProxies } from './links.ts'

/** How long to wait before concluding that bytes are held back. An intact link delivers them much sooner. */
const HELD_MS = 100

function collect(socket: Socket): () => string {
  let text = ''
  socket.on('data', (chunk: Buffer) => (text += chunk.toString()))
  return () => text
}

/** A connection from node 1 (`near`) through its link to the server of node 2 (`far`). */
async function linkedPair(t: TestContext) {
  const first = await freePorts(4)
  const port = (name: string): number => first + ['1', '2', '1 2', '2 1'].indexOf(name)
  const links = new RaftLinkProxies([1, 2], {
    raftPort: (id) => port(String(id)),
    linkPort: (from, to) => port(`${from} ${to}`),
  })
  await links.open()
  const server = createServer().listen(port('2'), '127.0.0.1')
  await once(server, 'listening')
  const near = connect(links.portOf(1, 2), '127.0.0.1')
  const [far] = (await once(server, 'connection')) as [Socket]
  t.after(async () => {
    near.destroy()
    far.destroy()
    server.close()
    await links.close()
  })
  return { links, server, near, far }
}

test('bytes are held in the cut direction and delivered after the link heals', async (t) => {
  const { links, server, near, far } = await linkedPair(t)
  const [atFar, atNear] = [collect(far), collect(near)]

  near.write('a')
  far.write('A')
  await eventually(() => atFar() === 'a' && atNear() === 'A')

  links.cut(1, 2)
  near.write('b')
  far.write('B')
  await eventually(() => atNear() === 'AB')
  await sleep(HELD_MS)
  assert.equal(atFar(), 'a')

  links.rejoin(1)
  await eventually(() => atFar() === 'ab')

  links.isolate(2)
  const late = connect(links.portOf(1, 2), '127.0.0.1')
  await once(late, 'connect')
  const connected = once(server, 'connection')
  late.write('late')
  far.write('C')
  await sleep(HELD_MS)
  assert.equal(atNear(), 'AB')
  links.rejoin(2)
  const [second] = (await connected) as [Socket]
  const atSecond = collect(second)
  await eventually(() => atSecond() === 'late' && atNear() === 'ABC')
  late.destroy()
})

test('a shaped link holds bytes back, and delivers them in order once it is healed', async (t) => {
  const { links, near, far } = await linkedPair(t)
  const atFar = collect(far)
  const text = Array.from({ length: 2_000 }, (_, i) => i).join()

  const heal = links.shape(2, { delayMs: HELD_MS / 2, bytesPerMs: 1 })
  near.write(text)
  await eventually(() => atFar() !== '')
  assert.ok(atFar().length < text.length)
  heal()
  near.write('end')
  await eventually(() => atFar().endsWith('end'))
  assert.equal(atFar(), `${text}end`)
})

test('closing one side closes the other, but on a cut link only after it heals', async (t) => {
  const { links, near, far } = await linkedPair(t)
  near.on('error', () => {}) // a reset also counts as a close
  near.resume()
  let ended = false
  near.on('close', () => (ended = true))
  links.isolate(1)
  far.destroy()
  await sleep(HELD_MS)
  assert.equal(ended, false)
  links.rejoin(1)
  await eventually(() => ended)
})
