// Test support: a broker with a test-controlled authorizer, and a stub group coordinator on which every group exists.

import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import type { Requester, Authorizer } from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { authenticatePlain, setPasswordChanges } from './logins.ts'
import { openBrokerRigForTest } from './requests.ts'
import { stubGroupCoordinator } from './rig.ts'

export type AuthorizerRule = (operation: AclOperation, resource: AclResource, name: string) => boolean

/** An authorizer that decides by a replaceable rule, and records each check. */
export class RecordingAuthorizer implements Authorizer {
  readonly asked = new Set<string>()
  readonly requesters: Requester[] = []
  may: AuthorizerRule = () => true

  allows(requester: Requester, operation: AclOperation, resource: AclResource, name: string): boolean {
    this.asked.add(aclCheckText(operation, resource))
    this.requesters.push(requester)
    return this.may(operation, resource, name)
  }

  allowsAny(requester: Requester, operation: AclOperation, resource: AclResource): boolean {
    return this.allows(requester, operation, resource, '')
  }
}

const nameOf = (names: Readonly<Record<string, number>>, code: number): string =>
  Object.entries(names).find(([, value]) => value === code)![0]

/** Formats an operation and a resource type for comparison in tests. */
export const aclCheckText = (operation: AclOperation, resource: AclResource): string =>
  `${nameOf(AclOperation, operation)} ${nameOf(AclResource, resource)}`

export const succeedingGroupCoordinator = stubGroupCoordinator({
  joinGroup: () =>
    Promise.resolve({ errorCode: 0, protocolName: '', leader: '', memberId: '', members: [], generationId: 1 }),
  syncGroup: () => Promise.resolve({ errorCode: 0, assignment: new Uint8Array() }),
  heartbeat: () => Promise.resolve({ errorCode: 0 }),
  leaveGroup: () => Promise.resolve({ errorCode: 0, members: [] }),
  offsetCommit: ({ topics }) =>
    Promise.resolve({
      topics: topics.map((topic) => ({
        ...topic,
        partitions: topic.partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: 0 })),
      })),
    }),
  offsetFetch: ({ groups: asked }) =>
    Promise.resolve({
      topics: [],
      errorCode: 0,
      groups: asked.map(({ groupId, topics }) => ({
        groupId,
        topics: (topics ?? [{ name: 'mine' }, { name: 'theirs' }]).map(({ name }) => ({
          name,
          partitions: [{ partitionIndex: 0, committedOffset: 7, metadata: '', errorCode: 0 }],
        })),
      })),
    }),
  listGroups: () =>
    Promise.resolve({
      errorCode: 0,
      groups: ['mine', 'theirs'].map((groupId) => ({ groupId, protocolType: 'consumer' })),
    }),
  describeGroups: ({ groups: asked }) =>
    Promise.resolve({
      groups: asked.map((groupId) => ({
        errorCode: 0,
        groupId,
        groupState: 'Empty',
        protocolType: '',
        protocolData: '',
        members: [],
      })),
    }),
  deleteGroups: ({ groupsNames }) =>
    Promise.resolve({ results: groupsNames.map((groupId) => ({ groupId, errorCode: 0 })) }),
  offsetDelete: () => Promise.resolve({ errorCode: 0, topics: [] }),
  findCoordinator: () => Promise.resolve({ errorCode: 15, errorMessage: null, partition: -1 }),
})

export async function accessRig(t: TestContext) {
  const authorizer = new RecordingAuthorizer()
  const rig = await openBrokerRigForTest(t, {
    authorizer,
    groups: succeedingGroupCoordinator,
    listeners: ['PLAINTEXT', 'SASL_PLAINTEXT'],
    configs: { 'sasl.enabled.mechanisms': 'PLAIN', 'delegation.token.secret.key': 'k' },
  })
  await rig.createTopic('there')
  await rig.controller.alterUsers(setPasswordChanges('alice', 'a'))
  const user = await rig.connect('SASL_PLAINTEXT')
  await authenticatePlain(user, 'alice', 'a')
  const carl = { type: 'User', name: 'carl' }
  const token = { owner: carl, requester: carl, renewers: [], lifetimeMs: -1 }
  const { errorCode } = await rig.controller.createToken(token)
  assert.equal(errorCode, 0)
  return { rig, authorizer, client: await rig.connect(), user }
}
