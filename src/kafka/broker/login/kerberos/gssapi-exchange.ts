// The server's side of one SASL/GSSAPI (Kerberos) login, by RFC 4752. "Wrapped" means signed with the session key.
//
//   client                                 server
//   its ticket                        →
//                                     ←    proof of the server's identity   (these two only with
//   an empty token                    →                                      mutual authentication)
//                                     ←    the security layers on offer, wrapped
//   its choice of a layer, wrapped    →
//
// A security layer would sign or encrypt the later traffic. As in Kafka, only "none" is offered, and TLS does that job.

import { assert } from '#foundation/base/assert.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { GssAccepted, GssAcceptor, GssFailure } from '#foundation/env/gssapi.ts'
import type { KerberosNameMapping } from '#foundation/security/identity/kerberos-names.ts'
import { EMPTY_SASL_TOKEN, type SaslExchange, type SaslStepResult } from '../step.ts'
import type { GssapiQueue } from './gssapi-queue.ts'

export interface KerberosListener {
  readonly clock: Clock
  readonly queue: GssapiQueue
  readonly acceptor: GssAcceptor
  readonly userOf: KerberosNameMapping
  readonly defaultRealm: string
}

const NO_SECURITY_LAYER = 1
/** The bit mask of the layers, and three bytes for the size limit of a layer's messages. */
const OFFER = Uint8Array.of(NO_SECURITY_LAYER, 0, 0, 0)
/** Active Directory's tokens, which list the user's groups, are at most this large. */
const TOKEN_BYTES_MAX = 65_536
/** The library's messages quote names from unverified tickets. */
const REASON_LENGTH_MAX = 500
/**
 * Only the first step checks that the ticket is still valid. Without this limit, a client could begin to
 * re-authenticate on many connections, and finish on one after another when the KDC has long disabled it.
 */
const EXCHANGE_MS_MAX = 60_000

type FinalStep = Extract<SaslStepResult, { kind: 'proven' | 'refused' }>

type State =
  | { readonly expects: 'ticket' }
  | { readonly expects: 'empty-token' | 'choice'; readonly accepted: GssAccepted }
  | { readonly expects: 'nothing' }

export class GssapiExchange implements SaslExchange {
  readonly #listener: KerberosListener
  readonly #clientHost: string
  #state: State = { expects: 'ticket' }
  /** The monotonic time at which the ticket was accepted. */
  #acceptedMs = -Infinity

  constructor(listener: KerberosListener, clientHost: string) {
    this.#listener = listener
    this.#clientHost = clientHost
  }

  async step(received: Uint8Array): Promise<SaslStepResult> {
    const state = this.#state
    // Only a step that succeeds allows another.
    this.#state = { expects: 'nothing' }
    if (received.length > TOKEN_BYTES_MAX) return refused(`the GSSAPI token exceeds ${TOKEN_BYTES_MAX} bytes`)
    // Sending a view to the thread would copy the whole buffer behind it.
    const token = new Uint8Array(received)
    if (state.expects === 'ticket') return this.#acceptTicket(token)
    if (state.expects === 'choice') return this.#acceptChoice(state.accepted, token)
    if (state.expects === 'empty-token' && token.length === 0) return this.#offer(state.accepted)
    return refused('the GSSAPI token is out of sequence')
  }

  async #acceptTicket(token: Uint8Array): Promise<SaslStepResult> {
    const { clock, queue, acceptor } = this.#listener
    const accepted = await queue.run({ kind: 'accept', acceptor, token, message: OFFER }, this.#clientHost)
    if (accepted.kind === 'failed') return refusalOf(accepted)
    assert(accepted.kind === 'accepted', 'the response belongs to the request')
    this.#acceptedMs = clock.monotonicMs()
    if (accepted.reply.length === 0) return this.#offer(accepted)
    this.#state = { expects: 'empty-token', accepted }
    return { kind: 'goes-on', token: accepted.reply }
  }

  #offer(accepted: GssAccepted): SaslStepResult {
    this.#state = { expects: 'choice', accepted }
    return { kind: 'goes-on', token: accepted.wrapped }
  }

  async #acceptChoice({ client, context }: GssAccepted, token: Uint8Array): Promise<SaslStepResult> {
    const { clock, queue } = this.#listener
    if (clock.monotonicMs() - this.#acceptedMs > EXCHANGE_MS_MAX) {
      return { ...refused(`the client took more than ${EXCHANGE_MS_MAX} ms after its ticket`), isUnchecked: true }
    }
    const choice = await queue.run({ kind: 'unwrap', context, token }, this.#clientHost)
    if (choice.kind === 'failed') return refusalOf(choice)
    assert(choice.kind === 'unwrapped', 'the response belongs to the request')
    if (choice.message.length < OFFER.length || choice.message[0] !== NO_SECURITY_LAYER) {
      return refused('the client chose a SASL security layer that was not offered')
    }
    // An authorization id may follow the choice. As in Kafka, it is ignored, and only the ticket names the user.
    return named(this.#listener, client)
  }
}

/** Verifies a login that is a single message: a ticket, and `expected` wrapped with its session key. */
export async function verifySignedTicket(
  listener: KerberosListener,
  { token, signed }: { readonly token: Uint8Array; readonly signed: Uint8Array },
  { expected, clientHost }: { readonly expected: Uint8Array; readonly clientHost: string },
): Promise<FinalStep> {
  const { queue, acceptor } = listener
  const accepted = await queue.run({ kind: 'accept', acceptor, token, message: OFFER }, clientHost)
  if (accepted.kind === 'failed') return refusalOf(accepted)
  assert(accepted.kind === 'accepted', 'the response belongs to the request')
  const unwrapped = await queue.run({ kind: 'unwrap', context: accepted.context, token: signed }, clientHost)
  if (unwrapped.kind === 'failed') return refusalOf(unwrapped)
  assert(unwrapped.kind === 'unwrapped', 'the response belongs to the request')
  if (Buffer.compare(unwrapped.message, expected) !== 0) return refused('the ticket was signed for another recipient')
  return named(listener, accepted.client)
}

function named({ userOf, defaultRealm }: KerberosListener, client: string): FinalStep {
  const user = userOf(client)
  if (user !== undefined) return { kind: 'proven', token: EMPTY_SASL_TOKEN, user }
  return refused(
    `sasl.kerberos.principal.to.local.rules gives ${client} no user name; the default realm is ${defaultRealm}`,
  )
}

const refused = (why: string) => ({ kind: 'refused', why: why.slice(0, REASON_LENGTH_MAX) }) as const

/** `isUnchecked` marks a refusal that does not prove the ticket invalid, so that the client may try again. */
function refusalOf({ why, isRetriable }: GssFailure): FinalStep {
  return isRetriable ? { ...refused(why), isUnchecked: true } : refused(why)
}
