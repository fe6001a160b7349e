import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Group } from '#kafka/groups/group.ts'
import { MemberUsers } from '#kafka/groups/member-users.ts'
import { quotaCause } from './causes.ts'

test("a throttled consumer explains a group's lag only if a member has its user and its client id", () => {
  const group = { clients: () => [{ memberId: 'm', clientId: 'rdkafka' }] } as unknown as Group
  const memberUsers = new MemberUsers()
  memberUsers.note(group, 'alice')
  const kindOf = (user: string, clientId: string) =>
    quotaCause({ group, memberUsers }, [{ user, clientId, topicId: 't', quota: 'consumer_byte_rate' }])?.kind
  assert.equal(kindOf('alice', 'rdkafka'), 'quota')
  assert.equal(kindOf('bob', 'rdkafka'), undefined)
  assert.equal(kindOf('alice', 'other'), undefined)
})
