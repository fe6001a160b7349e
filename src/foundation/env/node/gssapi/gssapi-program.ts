// The worker thread that verifies Kerberos tickets with MIT's library. `env/gssapi.ts` describes its requests.

import { isUtf8 } from 'node:buffer'
import { constants } from 'node:os'
import { threadId } from 'node:worker_threads'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { GssAccepted, GssAcceptor, GssRequest, GssResponse } from '../../gssapi.ts'
import type { WorkerHandler } from '../../workers.ts'
import { loadBindings } from './bindings.ts'
import { GssScope, input } from './gss-scope.ts'
import { KerberosError } from './krb5.ts'

const KRB5KRB_AP_ERR_REPEAT = -1_765_328_350
const KRB5KRB_AP_ERR_BADKEYVER = -1_765_328_340
const KRB5_CONFIG_BADFORMAT = -1_765_328_248
const FILE_ERRORS = ['EACCES', 'EDQUOT', 'EIO', 'EMFILE', 'ENFILE', 'ENOENT', 'ENOSPC', 'EROFS'] as const
/** The minor statuses that say nothing against the ticket: a replay, and errors of the keytab or the replay cache. */
const RETRIABLE: ReadonlySet<number> = new Set([
  KRB5KRB_AP_ERR_REPEAT,
  ...FILE_ERRORS.map((name) => constants.errno[name]),
])

type AcceptRequest = Extract<GssRequest, { kind: 'accept' }>

/** The node's own key is unavailable, which says nothing against the ticket either. */
class KeyError extends KerberosError {}

export const workerModuleUrl: string = import.meta.url

export async function loadWorkerHandler(): Promise<WorkerHandler<GssRequest, GssResponse>> {
  try {
    const gss = await loadBindings()
    return async (request) => GssScope.run(gss, (scope) => respond(scope, request))
  } catch (error) {
    return async () => ({ kind: 'failed', why: messageOfError(error), isRetriable: true })
  }
}

function respond(scope: GssScope, request: GssRequest): GssResponse {
  try {
    if (request.kind === 'accept') return accept(scope, request)
    if (request.kind === 'unwrap') {
      return { kind: 'unwrapped', message: scope.unwrap(scope.importContext(request.context), request.token) }
    }
    acquire(scope, request.acceptor)
    return { kind: 'usable', defaultRealm: scope.krb5().defaultRealm() }
  } catch (error) {
    if (!(error instanceof KerberosError)) throw error
    return { kind: 'failed', why: error.message, isRetriable: error instanceof KeyError || RETRIABLE.has(error.code) }
  }
}

/** Opens the keytab. Each login does this, so a replaced keytab applies at once. */
function acquire(scope: GssScope, { keytab, principal, replayCache }: GssAcceptor): bigint | null {
  try {
    return scope.acquire('accept', principal, { keytab: `FILE:${keytab}`, rcache: `file2:${replayCache}` }).credential
  } catch (error) {
    if (!(error instanceof KerberosError)) throw error
    if (error.code === KRB5_CONFIG_BADFORMAT) throw new KeyError(`krb5.conf is invalid: ${error.message}`)
    throw new KeyError(`the key of ${principal} can not be read from the keytab ${keytab}: ${error.message}`)
  }
}

/**
 * A keytab that was made from a password often has the right key under another version number than the KDC's. The
 * library tries every key only for a credential without a name, so that one gets a keytab with this principal alone.
 */
function acquireForAnyKeyVersion(scope: GssScope, { keytab, principal, replayCache }: GssAcceptor): bigint | null {
  // The threads of a process share MEMORY keytabs by name.
  const copy = `MEMORY:chronik-${threadId}`
  scope.krb5().copyKeys(principal, { from: `FILE:${keytab}`, to: copy })
  return scope.acquire('accept', '', { keytab: copy, rcache: `file2:${replayCache}` }).credential
}

function accept(scope: GssScope, request: AcceptRequest): GssAccepted {
  try {
    return acceptWith(scope, acquire(scope, request.acceptor), request)
  } catch (error) {
    // The library reports this only for a ticket that names our principal.
    if (!(error instanceof KerberosError) || error.code !== KRB5KRB_AP_ERR_BADKEYVER) throw error
    return acceptWith(scope, acquireForAnyKeyVersion(scope, request.acceptor), request)
  }
}

function acceptWith(scope: GssScope, credential: bigint | null, { token, message }: AcceptRequest): GssAccepted {
  const { gss } = scope
  const context = scope.context()
  const client = scope.handle(gss.releaseName)
  const [reply, name] = [scope.buffer(), scope.buffer()]
  // Kerberos needs one token, so a status that asks for another is a failure too.
  scope.call(gss.acceptContext, context, credential, input(token), null, client, null, reply, null, null, null)
  scope.call(gss.displayName, client[0], name, null)
  const nameBytes = Buffer.from(gss.copyOf(name))
  // Decoding would give different principals the same name.
  if (!isUtf8(nameBytes)) throw new KerberosError("the client's principal is not UTF-8")
  const wrapped = scope.wrap(context, message)
  const exported = scope.exportContext(context)
  return { kind: 'accepted', client: nameBytes.toString(), reply: gss.copyOf(reply), wrapped, context: exported }
}
