// Tests that clients with SASL re-authentication keep their connection across several sessions, and that no write fails.

import { clientAuthSupport, type AuthTestedClientName } from '../../../harness/docs/client-logins.ts'
import { check } from '../clients/host.ts'
import type { LoginFixture } from '../suites/logins.ts'
import type { Test } from '../suite.ts'

/** The SASL session lifetime that the node is configured with. */
export const SASL_SESSION_MS_MAX = 2_000
/** Long enough for several re-authentications. */
const STAY_MS = 7_000

const names = (Object.keys(clientAuthSupport) as AuthTestedClientName[]).filter((name) => clientAuthSupport[name].again)

export function reauthenticationTest({ node, clients }: LoginFixture): Test {
  const stay = async (name: AuthTestedClientName, way: 'SCRAM-SHA-512' | 'OAUTHBEARER') => {
    const request = { access: node.accessOf(name, way), topic: name, forMs: STAY_MS }
    const written = await clients.get(name)?.stay(request)
    check((written ?? 0) > 1, `${name} wrote ${written} records`)
  }
  return {
    name: `a login again every ${SASL_SESSION_MS_MAX / 1000} s, without a failed write: ${names.join(', ')}`,
    async run() {
      const before = node.log.length
      // Rotate the signing key, so that the node must handle tokens signed with a key that it has not seen yet.
      node.tokens.provider.rotate('second')
      await Promise.all(names.flatMap((name) => [stay(name, 'SCRAM-SHA-512'), stay(name, 'OAUTHBEARER')]))
      const tooLate = node.log.slice(before).match(/^.*was received after the SASL session had expired.*$/gm) ?? []
      check(tooLate.length === 0, tooLate.join('\n'))
    },
  }
}
