import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclAuthorizer } from './acl-authorizer.ts'
import { type AclBinding, PatternType, Permission } from './acl-binding.ts'
import { AclIndex } from './acl-index.ts'
import { AclOperation, AclResource } from './acl-operations.ts'
import type { Requester } from './authorizer.ts'
import { userPrincipal } from '../identity/principal.ts'
import { randomAclScenario } from '../testing/decision-cases.ts'

function authorizerOf(acls: readonly AclBinding[]) {
  const state = { rules: acls.reduce((all, one) => all.with(one), AclIndex.EMPTY) }
  const authorizer = new AclAuthorizer({
    rules: () => state.rules,
    superusers: new Set(['Group:admins']),
    allowsUnruled: false,
    onRefused: () => undefined,
  })
  return { state, authorizer }
}

const member = (...groups: string[]): Requester => ({
  principal: userPrincipal('a', groups),
  clientHost: '10.0.0.1',
  listener: 'SSO',
})

test("a group's ACLs count exactly as if they named the user", () => {
  for (let seed = 0; seed < 20; seed++) {
    const { rules, questions } = randomAclScenario(seed)
    const renamed = (from: RegExp, to: string) =>
      authorizerOf(rules.map((one) => ({ ...one, principal: one.principal.replace(from, to) }))).authorizer
    const [withGroups, without] = [renamed(/^User:b$/, 'Group:b'), renamed(/^(User:b|Group:a)$/, 'User:a')]
    for (const { operation, resourceType, name } of questions) {
      const ask = (authorizer: AclAuthorizer, who: Requester): boolean =>
        name === null
          ? authorizer.allowsAny(who, operation, resourceType)
          : authorizer.allows(who, operation, resourceType, name)
      assert.equal(ask(withGroups, member('c:d', 'b', 'a')), ask(without, member()), `seed ${seed}`)
    }
  }
})

test('a new Deny reaches an existing login, and groups allow nothing below their feature level', () => {
  const { write: operation } = AclOperation
  const pattern = {
    resourceType: AclResource.topic,
    resourceName: 't',
    patternType: PatternType.literal,
    host: '*',
    operation,
  }
  const { state, authorizer } = authorizerOf([{ ...pattern, principal: 'Group:staff', permission: Permission.allow }])
  const may = (who: Requester) =>
    authorizer.allows(who, operation, AclResource.topic, 't') || authorizer.allowsAny(who, operation, AclResource.topic)
  const guest = member('guests', 'staff')
  assert.deepEqual([guest, member('Staff')].map(may), [true, false])
  assert.deepEqual(guest.allowedThrough, ['Group:staff'])
  state.rules = state.rules.with({ ...pattern, principal: 'Group:guests', permission: Permission.deny })
  assert.deepEqual([guest, member('staff'), member('guests', 'admins')].map(may), [false, true, true])
})
