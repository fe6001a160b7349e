// Runs the sample of every controller command for a caller whose revocation is not committed yet.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import type { CommandResult } from '#kafka/controller/commands.ts'
import { openController } from '#kafka/controller/testing/controller-double.ts'
import { exchanges } from './messages/commands.ts'

test("no command is decided behind its caller's revocation", async () => {
  for (const [name, samples] of exchanges.filter(([name]) => name !== 'catchUp')) {
    for (const [args] of samples) {
      const { controller, log, time } = await openController()
      const caller = { principal: userPrincipal('eve'), holds: () => !controller.image.revocations.has('eve') }
      const command = controller.onBehalfOf(caller)[name] as (...args: readonly unknown[]) => Promise<unknown>
      const revoking = controller.revokeUser({ user: 'eve', by: 'User:admin' })
      const end = log.logEnd.offset
      assert.ok(caller.holds())
      const running = command(...args)
      await time.settle()
      assert.equal((await revoking).errorCode, ErrorCode.NONE)
      const codes = ([await running].flat() as CommandResult[]).map(({ errorCode }) => errorCode)
      assert.deepEqual([...new Set(codes)], [ErrorCode.CLUSTER_AUTHORIZATION_FAILED], name)
      assert.equal(log.logEnd.offset, end, name)
      controller.close()
    }
  }
})
