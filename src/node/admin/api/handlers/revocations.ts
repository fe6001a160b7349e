// Handlers that revoke and reinstate users. A revocation makes every node refuse the credentials that a user was issued
// up to that time.

import { assert } from '#foundation/base/assert.ts'
import { reinstateAnotherUser, revokeAndReport, sortedRevocationsOf } from '#kafka/controller/revoke-user.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ApiError } from '../../errors.ts'
import { throwIfCommandFailed } from '../../scaling/results.ts'
import { catchUpMetadata, type Handlers } from '../context.ts'
import type { revocationOperations } from '../operations/revocations.ts'
import { checkUnicode } from './security.ts'

export const revocationHandlers: Handlers<typeof revocationOperations> = {
  revocations: async (_input, context) => {
    await catchUpMetadata(context)
    return { revocations: sortedRevocationsOf(context.controller.image) }
  },

  revokeUser: async ({ body }, { admin, controller }, _may, { who }) => {
    checkUnicode(body)
    const isUp = (node: number): boolean => admin.view().nodes.some(({ nodeId, up }) => nodeId === node && up)
    const request = { user: body.user, by: who.principal ?? '', refusesUnknown: body.allowUnknown !== true }
    const result = await revokeAndReport(controller, request, isUp)
    if (result.errorCode === ErrorCode.RESOURCE_NOT_FOUND) {
      const message = `nobody was revoked; to revoke this name, set allowUnknown: ${result.errorMessage ?? ''}`
      throw new ApiError('RESOURCE_NOT_FOUND', message, { status: 404 })
    }
    throwIfCommandFailed(result)
    assert(result.report !== null, 'a revocation that succeeded has no report')
    return result.report
  },

  reinstateUser: async ({ body: { user } }, { controller }, _may, { who }) => {
    const result = await reinstateAnotherUser(controller, { user, by: who.principal ?? '' })
    if (result.errorCode === ErrorCode.RESOURCE_NOT_FOUND) {
      throw new ApiError('RESOURCE_NOT_FOUND', `user ${user} is not revoked`, { status: 404 })
    }
    throwIfCommandFailed(result)
  },
}
