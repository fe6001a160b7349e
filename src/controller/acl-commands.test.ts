import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Level } from '../base/format-level.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { AclCommands } from './acl-commands.ts'
import { applyRecord, EMPTY_METADATA } from './metadata/metadata-state.ts'

test('no ACL is written before every node can read it, nor beyond the limits', async () => {
  let state = EMPTY_METADATA
  const commands = new AclCommands({
    timers: { soon: () => assert.fail('one rule takes one turn') },
    rulesMax: () => 2,
    bounds: { refused: () => {} },
    submit: (decide) => {
      const { changes, response } = decide(state)
      state = changes.reduce(applyRecord, state)
      return Promise.resolve({ kind: 'done', response })
    },
  })
  const rule = {
    resourceType: 2,
    resourceName: 't',
    patternType: 3,
    principal: 'User:a',
    host: '*',
    operation: 3,
    permission: 3,
  }
  const [refused] = await commands.createAccessRules([rule])
  assert.equal(refused?.errorCode, ErrorCode.UNSUPPORTED_VERSION)
  assert.match(refused.errorMessage ?? '', /chronik cluster upgrade/)
  assert.equal(state.accessRules.size, 0)
  state = applyRecord(state, { type: 'level', level: Level.ACCESS_RULES })
  assert.equal((await commands.createAccessRules([rule]))[0]?.errorCode, ErrorCode.NONE)
  assert.equal(state.accessRules.size, 1)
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
