import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { LoglessController } from './testing/logless-controller.ts'

const alice = { type: 'User', name: 'alice' }
const asked = { owner: alice, requester: alice, renewers: [], lifetimeMs: -1 }

function rig(configs: Readonly<Record<string, string>> = {}) {
  const commands = new LoglessController(configs)
  const create = async (more: object = {}) => {
    const made = await commands.createToken({ ...asked, ...more })
    return errorName(made.errorCode)
  }
  return { commands, create }
}

test('the number of tokens, their renewers and their lifetime are limited', async () => {
  const { commands, create } = rig({
    'chronik.delegation.tokens.max': '2',
    'delegation.token.max.lifetime.ms': '9223372036854775807',
    'delegation.token.expiry.time.ms': '500',
  })
  const renewers = Array.from({ length: 101 }, () => alice)
  assert.equal(await create({ renewers }), 'INVALID_REQUEST')
  const long = { type: 'User', name: 'x'.repeat(900) }
  assert.equal(await create({ renewers: [long, long, long, long, long] }), 'INVALID_REQUEST')
  assert.equal(await create({ owner: { type: 'User', name: 'x'.repeat(1_001) } }), 'INVALID_PRINCIPAL_TYPE')
  assert.equal(await create(), 'NONE')
  assert.equal(await create({ lifetimeMs: 100 }), 'NONE')
  assert.equal(await create(), 'POLICY_VIOLATION')
  const times = [...commands.state.delegationTokens.values()].map((one) => [one.expiresMs, one.endsMs])
  assert.deepEqual(times, [
    [1_500, Number.MAX_SAFE_INTEGER],
    [1_100, 1_100],
  ])
  commands.nowMs = 1_100
  await commands.dropExpiredTokens()
  assert.deepEqual([...commands.state.delegationTokens.keys()], ['id-1'])
  const renewed = await commands.changeToken({ id: 'id-1', by: alice, change: 'renew', afterMs: 7 })
  assert.equal(renewed.token?.expiresMs, 1_107)
})
