// AlterUserScramCredentials: sets and deletes SCRAM credentials (KIP-554) in the cluster metadata, so that every node
// has them.

import { encodeCredentialText, type ScramCredentialChange } from '#kafka/controller/alter-users.ts'
import type { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { alterUserScramCredentials } from '#foundation/protocol/messages/alter-user-scram-credentials.ts'
import { deriveScramCredential, scramMechanismOf } from '#foundation/security/sasl/scram-credential.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { type AuditedItem, auditRequestItems } from './audit-changes.ts'

type Request = RequestOf<typeof alterUserScramCredentials>
type Response = ResponseInputOf<typeof alterUserScramCredentials>

export class AlterUserScramCredentialsHandler implements ApiHandler<Request, Response> {
  readonly notes =
    'One request may set both SCRAM mechanisms for a user. `chronik restore` sends the stored credentials in a ' +
    'Chronik-specific tagged field (10000).'
  readonly #services: Pick<Services, 'controller' | 'env'>

  constructor(services: Pick<Services, 'controller' | 'env'>) {
    this.#services = services
  }

  async handle(context: RequestContext, { deletions, upsertions }: Request): Promise<Response> {
    const results = await this.#services.controller
      .onBehalfOf(context.caller)
      .alterUsers([
        ...deletions.map(({ name, mechanism }) => ({ user: name, mechanism, credential: null })),
        ...upsertions.map(changeOf),
      ])
    const errors = new Map(results.map(({ user, errorCode }) => [user, errorCode]))
    const itemOf = ({ name, mechanism }: Request['deletions'][number]): AuditedItem => [
      `${name} (${scramMechanismOf(mechanism)})`,
      errors.get(name),
    ]
    auditRequestItems(this.#services, context, 'credentialsDeleted', deletions.map(itemOf))
    auditRequestItems(this.#services, context, 'credentialsSet', upsertions.map(itemOf))
    return { throttleTimeMs: 0, results }
  }

  failed({ deletions, upsertions }: Request, errorCode: ErrorCode): Response {
    const names = new Set([...deletions, ...upsertions].map(({ name }) => name))
    return { throttleTimeMs: 0, results: [...names].map((user) => ({ user, errorCode, errorMessage: null })) }
  }
}

/** Derives the keys here, so that the salted password is never sent to the controller. */
function changeOf(upsertion: Request['upsertions'][number]): ScramCredentialChange {
  const { name: user, mechanism: number, iterations, salt, saltedPassword, keys } = upsertion
  if (keys !== null) {
    return { user, mechanism: number, credential: encodeCredentialText({ iterations, salt, ...keys }) }
  }
  const mechanism = scramMechanismOf(number)
  // No keys can be derived for an unknown mechanism, so send empty ones and let the controller reject the change.
  const unknown = { iterations, salt, storedKey: new Uint8Array(0), serverKey: new Uint8Array(0) }
  const credential =
    mechanism === undefined ? unknown : deriveScramCredential(mechanism, saltedPassword, { salt, iterations })
  return { user, mechanism: number, credential: encodeCredentialText(credential) }
}
