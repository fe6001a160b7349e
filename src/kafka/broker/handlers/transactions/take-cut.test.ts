import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { takeCutApi } from '#foundation/protocol/messages/take-cut.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { accessRig } from '../../testing/access-rig.ts'

test('a cut needs Describe on the cluster, and is empty before the first transaction', async (t) => {
  const { authorizer, client } = await accessRig(t)
  authorizer.may = (operation, resource) => operation === AclOperation.describe && resource === AclResource.cluster
  const { cut } = await client.send(takeCutApi, 0, {})
  assert.deepEqual([cut?.stateTopicId, cut?.positions], [ZERO_UUID, []])
  authorizer.may = (_operation, resource) => resource !== AclResource.cluster
  const denied = await client.send(takeCutApi, 0, {})
  assert.deepEqual([denied.errorCode, denied.cut], [ErrorCode.CLUSTER_AUTHORIZATION_FAILED, null])
})
