import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { test } from 'node:test'
import { eventually } from '../testing/event-loop.ts'
import { NodeNetwork } from './node-network.ts'
import { isOpenedBy } from './own-user.ts'

const row = (address: string, state: string, uid: number): string =>
  `  0: ${address}:C350 0100007F:23E8 ${state} 00000000:00000000 00:00000000 00000000  ${uid}  0 97178 1`

test('a connection is taken for a user only if every socket between its ports is established and theirs', () => {
  const isOwn = (uid: number, ...rows: string[]) => isOpenedBy(uid, { from: 50_000, to: 9192 }, rows.join('\n'))
  assert.ok(isOwn(1000, row('0100007F', '01', 1000)))
  assert.ok(!isOwn(1000))
  assert.ok(!isOwn(1000, row('0100007F', '01', 1001)))
  assert.ok(!isOwn(1000, row('0100007F', '01', 1000), row('0200007F', '01', 1001)))
  assert.ok(!isOwn(0, row('0100007F', '06', 0)))
})

test('a listener admits its own user, and no other', { skip: process.platform !== 'linux' }, async (context) => {
  const network = new NodeNetwork()
  const seen: string[] = []
  const listener = await network.listen(
    { host: '127.0.0.1', port: 0 },
    (connection) => {
      seen.push('admitted')
      connection.destroy()
    },
    { onOtherUser: () => seen.push('refused') },
  )
  context.after(() => listener.close())
  const own = await network.connect(listener.address)
  await eventually(() => seen.length === 1)
  own.destroy()
  assert.deepEqual(seen, ['admitted'])
  // Only root can start another user's process.
  if (process.geteuid!() !== 0) return
  const script = `exec 3<>/dev/tcp/127.0.0.1/${listener.address.port}; cat <&3`
  const other = spawn('bash', ['-c', script], { uid: 65_534, cwd: '/', stdio: 'ignore' })
  context.after(() => other.kill())
  await eventually(() => seen.length === 2)
  assert.deepEqual(seen, ['admitted', 'refused'])
})
