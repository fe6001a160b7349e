// TakeCut, an API of Chronik's own, which lets a backup or a cluster link copy only whole transactions (law R13 in
// docs/laws.md). The coordinators briefly hold back new commit markers while the cut is taken. Only a closed cut is
// returned; the request fails if, for example, a committed transaction still waits for its marker.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { takeCutApi } from '#foundation/protocol/messages/take-cut.ts'
import { cutToWire } from '#foundation/records/cut.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import type { ApiHandler } from '../../dispatcher.ts'
import { coalesceCalls } from '../../controller-waits.ts'
import type { Services } from '../../services.ts'

type Request = RequestOf<typeof takeCutApi>
type Response = ResponseInputOf<typeof takeCutApi>

const refused = (errorCode: ErrorCode, errorMessage: string | null): Response => ({
  errorCode,
  errorMessage,
  cut: null,
})

export function takeCutHandler(services: Services): ApiHandler<Request, Response> {
  // Concurrent requests share a cut, but only a cut that was begun after they arrived.
  const takeCut = coalesceCalls(() => services.transactions.takeCut())
  return {
    notes: 'Delays commit markers for about one round trip between the nodes.',
    failed: (_request, errorCode) => refused(errorCode, null),
    async handle(context) {
      const result = await takeCut()
      if (result.kind === 'closed') return { errorCode: ErrorCode.NONE, errorMessage: null, cut: cutToWire(result.cut) }
      if (result.kind !== 'unmarked') return refused(ErrorCode.COORDINATOR_NOT_AVAILABLE, result.reason)
      const { topic, partition } = result.waitsFor
      const authorizer = withoutDenialLogging(services.authorizer)
      const isVisible = authorizer.allows(context, AclOperation.describe, AclResource.topic, topic)
      const place = isVisible ? `${topic}-${partition}` : 'a topic that this user may not describe'
      return refused(ErrorCode.REQUEST_TIMED_OUT, `a committed transaction waits for its marker in ${place}`)
    },
  }
}
