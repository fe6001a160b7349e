import assert from 'node:assert/strict'
import { test } from 'node:test'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withExplainedDenials } from './explained-denials.ts'

test('a version without messages gets none, and a request by id learns nothing of a hidden topic', () => {
  const partition = { index: 0, errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, errorMessage: null as string | null }
  const response = { responses: [{ name: 'pay', partitionResponses: [partition] }] }
  const isExplained = (version: number, isHiddenTopic: boolean): boolean => {
    const denials = [{ resource: AclResource.topic, name: 'pay', text: 'the cause', isHiddenTopic }]
    const { responses } = withExplainedDenials(APIS.Produce.response.node, response, { version, denials })
    return responses[0]!.partitionResponses[0]!.errorMessage?.endsWith('(the cause)') === true
  }
  assert.deepEqual(
    [7, 12, 13].map((version) => isExplained(version, true)),
    [false, true, false],
  )
  assert.ok(isExplained(13, false))
})
