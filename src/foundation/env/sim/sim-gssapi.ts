// Stands in for the Kerberos library, without cryptography or a KDC. A ticket is JSON, and a wrapped message is the
// client's name followed by the message. Every keytab has a key for every principal of the realm, unless the host
// has lost its keytabs.

import type { GssProgramLoader, GssRequest, GssResponse } from '../gssapi.ts'

export const SIM_REALM = 'SIM.TEST'
const TICKET_PREFIX = 'ticket '

export interface SimTicket {
  readonly client: string
  readonly service: string
  /** Makes the token unique. A token that is sent twice is a replay. */
  readonly nonce: number
  readonly isMutual?: boolean
}

export const simTicketToken = (ticket: SimTicket): Uint8Array => Buffer.from(TICKET_PREFIX + JSON.stringify(ticket))

export const simWrap = (client: string, message: Uint8Array): Uint8Array =>
  Buffer.concat([Buffer.from(client), message])

export const simGssapi =
  (hasKeytabs: () => boolean): GssProgramLoader =>
  async () => ({
    workerModuleUrl: import.meta.url,
    async loadWorkerHandler() {
      const replayCache = new Set<string>()
      return async (request) => respond(request, replayCache, hasKeytabs())
    },
  })

const failed = (why: string, isRetriable = false): GssResponse => ({ kind: 'failed', why, isRetriable })

function respond(request: GssRequest, replayCache: Set<string>, hasKeytabs: boolean): GssResponse {
  if (request.kind === 'unwrap') {
    const { context, token } = request
    const isSigned = Buffer.compare(token.subarray(0, context.length), context) === 0
    return isSigned ? { kind: 'unwrapped', message: token.subarray(context.length) } : failed('invalid signature')
  }
  const { principal, keytab } = request.acceptor
  if (!hasKeytabs) return failed(`the keytab ${keytab} is missing`, true)
  if (!principal.endsWith(`@${SIM_REALM}`)) return failed(`the keytab has no key of ${principal}`, true)
  if (request.kind === 'check') return { kind: 'usable', defaultRealm: undefined }
  const text = Buffer.from(request.token).toString()
  if (!text.startsWith(TICKET_PREFIX)) return failed('invalid token')
  const { client, service, isMutual } = JSON.parse(text.slice(TICKET_PREFIX.length)) as SimTicket
  if (service !== principal) return failed(`the ticket is for ${service}`)
  if (replayCache.has(text)) return failed('the request is a replay', true)
  replayCache.add(text)
  const reply = Buffer.from(isMutual === true ? service : '')
  return { kind: 'accepted', client, reply, wrapped: simWrap(client, request.message), context: Buffer.from(client) }
}
