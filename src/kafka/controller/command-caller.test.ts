// Tests commands whose caller is revoked or deleted while they are in progress.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { CHUNK_WEIGHT_MAX } from './batch-command.ts'
import { COMMANDS } from './command-table.ts'
import type { CommandResult } from './commands.ts'
import { openController } from './testing/controller-double.ts'

const key = Buffer.alloc(32).toString('base64')
const password = (user: string) => [
  { user, mechanism: 1, credential: { iterations: 4096, salt: 'AQ==', storedKey: key, serverKey: key } },
]
const quota = (i: number) => ({
  entity: { user: `u${i}` },
  changes: [{ name: 'producer_byte_rate', value: 9, remove: false }],
})
const codesOf = (results: readonly CommandResult[]) => [...new Set(results.map(({ errorCode }) => errorCode))]

async function rig() {
  const { controller, time } = await openController()
  controller.connect({
    isUp: () => true,
    buildOf: () => undefined,
    call: () => assert.fail('this node is the controller'),
    onCall: () => undefined,
  })
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    await time.advance(1)
    return promise
  }
  assert.deepEqual(codesOf(await settled(controller.alterUsers(password('eve')))), [ErrorCode.NONE])
  return {
    controller,
    time,
    settled,
    revoke: () => controller.revokeUser({ user: 'eve', by: 'User:admin' }),
    asEve: (holds = () => controller.image.users.has('eve')) =>
      controller.onBehalfOf({ principal: userPrincipal('eve'), holds }),
  }
}

test('a deleted user does not get its password back', async () => {
  const { controller, settled, asEve } = await rig()
  void controller.alterUsers([{ user: 'eve', mechanism: 1, credential: null }])
  assert.deepEqual(codesOf(await settled(asEve().alterUsers(password('eve')))), [
    ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
  ])
  assert.equal(controller.image.users.has('eve'), false)
})

test('a long list stops at the revocation of its caller, and of nobody else', async () => {
  const { controller, settled, asEve, revoke } = await rig()
  const quotas = Array.from({ length: 2 * CHUNK_WEIGHT_MAX }, (_, i) => quota(i))
  const asBob = controller.onBehalfOf({ principal: userPrincipal('bob'), holds: () => true })
  const lists = [asEve().alterClientQuotas(quotas), asBob.alterClientQuotas(quotas)]
  void revoke()
  assert.deepEqual((await settled(Promise.all(lists))).map(codesOf), [
    [ErrorCode.NONE, ErrorCode.CLUSTER_AUTHORIZATION_FAILED],
    [ErrorCode.NONE],
  ])
})

test('a credential that the revocation spares is not refused', async () => {
  const { settled, asEve, revoke } = await rig()
  void revoke()
  assert.deepEqual(codesOf(await settled(asEve(() => true).alterClientQuotas([quota(0)]))), [ErrorCode.NONE])
})

test('a connection outlives the replacement of its password, but not a revocation before it', async () => {
  const { controller, settled, asEve, revoke } = await rig()
  const change = async () => codesOf(await settled(asEve(() => false).alterClientQuotas([quota(0)])))
  assert.deepEqual(await change(), [ErrorCode.NONE])
  await settled(revoke())
  await settled(controller.alterUsers(password('eve')))
  assert.deepEqual(await change(), [ErrorCode.CLUSTER_AUTHORIZATION_FAILED])
})

test('Kafka handlers run every command on behalf of their caller', () => {
  const broker = join(import.meta.dirname, '../broker')
  const commands = Object.keys(COMMANDS).filter((name) => name !== 'catchUp')
  const direct = new RegExp(`controller\\s*\\.(${commands.join('|')})\\(`)
  const files = globSync('{handlers,api-tables}/**/*.ts', { cwd: broker }).filter((file) => !file.endsWith('.test.ts'))
  assert.ok(files.length > 50)
  assert.deepEqual(
    files.filter((file) => direct.test(readFileSync(join(broker, file), 'utf8'))),
    [],
  )
})
