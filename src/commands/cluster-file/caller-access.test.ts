import assert from 'node:assert/strict'
import { test } from 'node:test'
import { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { ACL_OPERATIONS_BY_RESOURCE, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { readAclEntry } from './acl-entries.ts'
import { aclIndexAfter } from './acl-order.ts'
import { CallerAccess } from './caller-access.ts'
import type { PlanContext } from './plan-context.ts'
import { ClusterSpec } from './spec.ts'
import { parseYamlFile } from './yaml-value.ts'

/** The caller has an OAuth token, and may do everything on the cluster. */
function locksOut(reported: object, present: string, added: string, claimsSuperuser = false): boolean {
  const aclsOf = (text: string) => readAclEntry(parseYamlFile('a', `{ cluster: true, principal: ${text} }`)[0]!, 10)
  const context = {
    requester: { clusterOperations: ACL_OPERATIONS_BY_RESOURCE[AclResource.cluster], ...reported },
    cluster: { connectionOptions: { login: { mechanism: 'OAUTHBEARER' } } },
    brokers: [new Map()],
    spec: new ClusterSpec(),
    claimsSuperuser,
  } as unknown as PlanContext
  const before = aclIndexAfter(AclIndex.EMPTY, { action: 'add', acls: aclsOf(present) })
  const acls = aclsOf(added)
  return new CallerAccess(context, before, acls).lostUnder(aclIndexAfter(before, { action: 'add', acls })).length > 0
}

test("a Deny locks out the caller through any of its groups, and only at the caller's address", () => {
  const caller = { principals: ['User:ann', 'Group:ops', 'Group:staff'], host: '10.1.2.3' }
  assert.ok(locksOut(caller, 'Group:ops, allow: all', 'Group:staff, deny: alter, host: 10.0.0.0/8', true))
  assert.ok(!locksOut(caller, 'Group:ops, allow: all', 'Group:staff, deny: alter, host: 11.0.0.0/8'))
  assert.ok(!locksOut(caller, 'Group:ops, allow: all', 'Group:guests, deny: all'))
})

test('an unknown caller may be any principal whose ACLs explain its permissions', () => {
  assert.ok(locksOut({}, 'User:ann, allow: all', 'User:ann, deny: alter, host: 10.0.0.1'))
  assert.ok(!locksOut({}, 'User:ann, allow: all', 'User:ann, deny: alter', true))
  assert.ok(!locksOut({}, 'User:ann, allow: all', 'User:bob, deny: alter'))
  assert.ok(!locksOut({}, 'User:ann, allow: describe', 'User:*, deny: all'))
})
