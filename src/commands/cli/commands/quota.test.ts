// `chronik quota` against a node in this process.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Chronik } from '#node/server/chronik.ts'
import { createCommandRunner } from '../testing/run-command.ts'

test('quotas are set, listed and removed, for a single entity and as the default', async (t) => {
  const node = await Chronik.start()
  t.after(() => node.stop())
  const run = createCommandRunner(node.bootstrap)
  const saysOf = async (...call: Parameters<typeof run>): Promise<string> => {
    const { code, out, said } = await run(...call)
    return `${code} ${out}${said}`
  }
  assert.match(await saysOf('quota list'), /^0 no quotas match/)
  assert.match(await saysOf('quota set --user User:alice --produce 5MB'), /^2 .*without User:, as in alice/)
  assert.equal(
    await saysOf('quota set --user alice --produce 5MB --requests 12.5'),
    '0 changed the quotas of user alice',
  )
  assert.equal(
    await saysOf(['quota', 'set', '-u', 'alice', '-c', '*', '--consume', '1000']),
    '0 changed the quotas of user alice, each client id',
  )
  assert.match(await saysOf('quota set --ip ::1 --connections 3'), /^0 .* address ::1$/)
  assert.deepEqual((await run('quota list')).out.split('\n'), [
    'entity                      quota                     amount',
    'address ::1                 connection_creation_rate  3 per second',
    'user alice, each client id  consumer_byte_rate        1000 bytes/s',
    'user alice                  producer_byte_rate        5242880 bytes/s',
    'user alice                  request_percentage        12.5 %',
    '',
  ])
  const { out } = await run(['quota', 'list', '--client-id', '*', '--json'])
  assert.deepEqual(JSON.parse(out), { user: 'alice', clientId: null, quotas: { consumer_byte_rate: 1000 } })

  assert.match(await saysOf('quota set --user alice'), /^2 .*--produce, --consume/)
  assert.match(await saysOf('quota set --produce 5'), /^2 .*quota entity/)
  assert.match(await saysOf('quota set -u a --produce -5'), /^2 .*such as 5MB, or none/)
  assert.match(await saysOf('quota set -u a --requests lots'), /^2 .*such as 25, or none/)
  assert.match(await saysOf('quota set -u a --connections 5'), /^1 .*no quota "connection_creation/)
  assert.match(await saysOf('quota set --ip a.example --connections 5'), /^1 .*not an IP address/)

  assert.match(await saysOf('quota set -u alice --requests none'), /^0 /)
  assert.match(await saysOf('quota remove -u alice'), /^2 .*\n.*quota remove --user alice .*--yes/)
  assert.match(await saysOf('quota remove -u alice', { answer: true }), /^0 removed .* alice$/)
  assert.match(await saysOf('quota remove -u alice --yes'), /^0 no quotas match/)
  assert.deepEqual((await run('quota list --json')).out.trim().split('\n').length, 2)
})
