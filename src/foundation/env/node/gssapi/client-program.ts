// The helper process in which a client calls MIT's library. `env/gssapi-client.ts` describes its requests, and
// `client-process.ts` starts it.

import { messageOfError } from '#foundation/base/error-text.ts'
import type { GssClientFailure, GssClientRequest, GssClientResponse, KerberosTarget } from '../../gssapi-client.ts'
import { loadBindings } from './bindings.ts'
import { clientCredentials } from './client-credentials.ts'
import { GSS_S_COMPLETE, GSS_S_CONTINUE_NEEDED, GssScope, input } from './gss-scope.ts'
import { KerberosError } from './krb5.ts'
import type { Handle } from './library.ts'

const GSS_C_MUTUAL_FLAG = 2
const GSS_C_INTEG_FLAG = 32
const CAUSES: ReadonlyMap<number, GssClientFailure['cause']> = new Map([
  // KRB5KDC_ERR_S_PRINCIPAL_UNKNOWN
  [-1_765_328_377, 'unknown-target'],
  // KRB5KDC_ERR_SVC_UNAVAILABLE, KRB5_KDC_UNREACH and KRB5_REALM_CANT_RESOLVE
  [-1_765_328_355, 'unavailable'],
  [-1_765_328_228, 'unavailable'],
  [-1_765_328_164, 'unavailable'],
])

async function loadHandler(): Promise<(request: GssClientRequest) => GssClientResponse> {
  const gss = await loadBindings()
  const credentialOf = clientCredentials(gss)
  return (request) =>
    GssScope.run(gss, (scope) => {
      const context = 'context' in request ? scope.importContext(request.context) : scope.context()
      let bytes: Uint8Array
      if ('identity' in request) {
        const credential = credentialOf(scope, request.identity)
        bytes = initiate(scope, context, { ...request, credential })
      } else if (request.kind === 'verify') bytes = initiate(scope, context, { ...request, credential: null })
      else bytes = scope[request.kind](context, request.bytes)
      return { kind: 'done', bytes, context: scope.exportContext(context) }
    })
}

interface Step {
  readonly kind: 'start' | 'present' | 'verify'
  readonly target: KerberosTarget
  readonly credential: bigint | null
  readonly bytes?: Uint8Array
}

/** The first step requests a ticket for the target from the KDC, unless one is cached. */
function initiate(scope: GssScope, context: Handle, { kind, target, credential, bytes }: Step): Uint8Array {
  const { gss } = scope
  const next = scope.buffer()
  const flags = GSS_C_INTEG_FLAG | (kind === 'present' ? 0 : GSS_C_MUTUAL_FLAG)
  try {
    const name = scope.importName(`${target.service}@${target.host}`, gss.serviceNameType)
    const given = [credential, context, name, gss.kerberosMechanismId, flags, 0, null, bytes ? input(bytes) : null]
    const status = kind === 'start' ? GSS_S_CONTINUE_NEEDED : GSS_S_COMPLETE
    scope.callExpecting(status, gss.initContext, ...given, null, next, null, null)
  } catch (error) {
    if (!(error instanceof KerberosError)) throw error
    const what = kind === 'verify' ? 'the broker did not prove that it is' : 'there is no ticket for'
    throw new KerberosError(`${what} ${target.service}/${target.host}: ${error.message}`, error.code)
  }
  return gss.copyOf(next)
}

function failureOf(error: unknown): GssClientFailure {
  const cause = error instanceof KerberosError ? CAUSES.get(error.code) : undefined
  return { kind: 'failed', why: messageOfError(error), cause: cause ?? 'other' }
}

/** If the library can not be loaded, each request reports why. */
const handler = loadHandler().catch((error: unknown) => () => failureOf(error))
process.on('message', (request: GssClientRequest) => {
  void handler
    .then((handle) => handle(request))
    .catch(failureOf)
    .then((response) => process.send?.(response))
})
process.on('disconnect', () => process.exit())
// These often go to a whole process group, and the parent may still need a login while it stops.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => undefined)
