// Each API checks the ACLs that its table entry declares, and responds to unauthorized clients as Apache Kafka does.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS, type KnownApi } from '#foundation/protocol/apis.ts'
import { compileErrorCodeFinder } from '#foundation/protocol/error-fields.ts'
import type { AnyApi } from '#foundation/protocol/message.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import {
  AclResource,
  type RequiredPermissions,
  ACL_OPERATIONS_BY_RESOURCE,
} from '#foundation/security/acls/acl-operations.ts'
import { servedApis } from './api-table.ts'
import type { Services } from './services.ts'
import { type ApiAclTestCase, apiAclTestCases } from './testing/access-cases.ts'
import { accessRig, succeedingGroupCoordinator, aclCheckText, type AuthorizerRule } from './testing/access-rig.ts'
import { beginTransaction } from './testing/begin-transaction.ts'

async function codesOf(
  rig: Awaited<ReturnType<typeof accessRig>>,
  name: KnownApi,
  { request, byTopicId, versions = [APIS[name].maxVersion], asUser = false }: ApiAclTestCase,
): Promise<number[][]> {
  const api: AnyApi = APIS[name]
  const client = asUser ? rig.user : rig.client
  const told: number[][] = []
  const named = byTopicId?.(rig.rig.controller.image.topics.get('there')?.id ?? ZERO_UUID)
  for (const version of versions) {
    const codes = new Set<number>()
    const answer: unknown = await client.send(api, version, { ...request, ...named })
    compileErrorCodeFinder(api.response.node)(answer, (code) => codes.add(code))
    told.push([...codes].toSorted((a, b) => a - b))
  }
  return told
}

const names = Object.keys(apiAclTestCases) as KnownApi[]

test('a principal without ACLs gets the same errors as from Kafka, for every API', async (t) => {
  const all = await accessRig(t)
  const { authorizer } = all
  authorizer.may = () => false
  for (const name of names) {
    for (const one of apiAclTestCases[name]) {
      const told = await codesOf(all, name, one)
      const wanted = one.refused.toSorted((a, b) => a - b)
      assert.deepEqual(
        told,
        told.map(() => wanted),
        `${name} ${JSON.stringify(one.request)}`,
      )
    }
  }
  assert.deepEqual(
    new Set(authorizer.requesters.map(({ principal }) => principal.name)),
    new Set(['ANONYMOUS', 'alice']),
  )
})

/** APIs that report the authorized operations of a resource check every operation on it. */
const REPORTS_AUTHORIZED_OPERATIONS: Partial<Record<KnownApi, AclResource>> = {
  DescribeTopicPartitions: AclResource.topic,
  DescribeCluster: AclResource.cluster,
  Metadata: AclResource.cluster,
}

function statedBy(name: KnownApi, needs: RequiredPermissions): Set<string> {
  const stated = new Set<string>()
  if (needs === 'nothing') return stated
  if ('request' in needs) return stated.add(aclCheckText(needs.request, AclResource.cluster))
  for (const [resource, operations] of Object.entries(needs.each)) {
    for (const one of operations) stated.add(aclCheckText(one, AclResource[resource as keyof typeof AclResource]))
  }
  const told = REPORTS_AUTHORIZED_OPERATIONS[name]
  for (const one of told === undefined ? [] : ACL_OPERATIONS_BY_RESOURCE[told]) stated.add(aclCheckText(one, told!))
  return stated
}

test('each API checks exactly the ACLs that its table entry declares', async (t) => {
  const all = await accessRig(t)
  const { rig, authorizer } = all
  const table = servedApis({ env: rig.env, authorizer, groups: succeedingGroupCoordinator } as unknown as Services)
  const rules: readonly AuthorizerRule[] = [
    () => false,
    (_operation, resource) => resource !== AclResource.cluster,
    () => true,
  ]
  assert.equal(table.length, names.length)
  await beginTransaction(rig, 'open', 'there')
  for (const { name, needs } of table) {
    authorizer.asked.clear()
    for (const may of rules) {
      authorizer.may = may
      for (const one of apiAclTestCases[name as KnownApi]) await codesOf(all, name as KnownApi, one)
    }
    assert.deepEqual([...authorizer.asked].toSorted(), [...statedBy(name as KnownApi, needs)].toSorted(), name)
    if (!rig.controller.image.topics.has('there')) await rig.createTopic('there')
  }
})
