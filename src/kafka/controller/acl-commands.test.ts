import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { LoglessController } from './testing/logless-controller.ts'

test('no ACL is written beyond the limits', async () => {
  const commands = new LoglessController({ 'chronik.acls.max': '2' })
  const rule = {
    resourceType: 2,
    resourceName: 't',
    patternType: 3,
    principal: 'User:a',
    host: '*',
    operation: 3,
    permission: 3,
  }
  assert.equal((await commands.createAccessRules([rule]))[0]?.errorCode, ErrorCode.NONE)
  assert.equal(commands.state.accessRules.size, 1)
  const named = (resourceName: string) => ({ ...rule, resourceName })
  const results = await commands.createAccessRules([named('x'.repeat(1001)), named('u'), named('v'), rule])
  const { INVALID_REQUEST, NONE, POLICY_VIOLATION } = ErrorCode
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [INVALID_REQUEST, NONE, POLICY_VIOLATION, NONE],
  )
  await commands.deleteAccessRules([rule])
  assert.equal((await commands.createAccessRules([named('v')]))[0]?.errorCode, NONE)
})
