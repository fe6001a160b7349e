// The client's side of a SASL/GSSAPI (Kerberos) login, by RFC 4752. It always authenticates the broker too.

import { isLoopback } from '#foundation/base/hosts.ts'
import type {
  GssClient,
  GssClientRequest,
  GssClientResponse,
  GssClientResult,
  KerberosIdentity,
} from '#foundation/env/gssapi-client.ts'
import { ClientError, CLOSED_BY_BROKER, KERBEROS_FAILED, KERBEROS_UNAVAILABLE, RequestError } from './client-error.ts'

/** The service name of librdkafka's default, and of nearly every cluster. */
export const KERBEROS_SERVICE_DEFAULT = 'kafka'

const NO_SECURITY_LAYER = 1
/** The chosen layer, and three bytes for the size limit of its messages. */
const CHOICE = Uint8Array.of(NO_SECURITY_LAYER, 0, 0, 0)

/** The methods throw ClientError `refused` if a retry would not help. */
export class KerberosLogin {
  readonly mechanism = 'GSSAPI'
  readonly identity: KerberosIdentity
  readonly service: string
  readonly #gss: GssClient
  /**
   * Set by the first ticket. Later failures may pass, as when a keytab is being replaced or kinit runs late, so they
   * must not end a long-running program.
   */
  #hasWorked = false
  /** The loopback addresses for which the KDC has no principal. */
  readonly #localhostAliases = new Set<string>()

  constructor(gss: GssClient, identity: KerberosIdentity, service: string) {
    this.#gss = gss
    this.identity = identity
    this.service = service
  }

  /** `exchange` sends a token to the broker at `host`, and returns its response. */
  async authenticate(host: string, exchange: (token: Uint8Array) => Promise<Uint8Array>): Promise<void> {
    const { identity, service } = this
    let target = { service, host: this.#localhostAliases.has(host) ? 'localhost' : host }
    let response = await this.#gss({ kind: 'start', identity, target })
    // Java finds this name by a reverse look-up, even if krb5.conf turns those off.
    if (
      response.kind === 'failed' &&
      response.cause === 'unknown-target' &&
      isLoopback(host) &&
      target.host !== 'localhost'
    ) {
      target = { service, host: 'localhost' }
      response = await this.#gss({ kind: 'start', identity, target })
      if (response.kind === 'done') this.#localhostAliases.add(host)
    }
    const first = this.#resultOf(response)
    const proof = await exchange(first.bytes).catch(explainDisconnect)
    const verified = await this.#run({ kind: 'verify', context: first.context, target, bytes: proof })
    const offer = await this.#run({ kind: 'unwrap', context: verified.context, bytes: await exchange(verified.bytes) })
    if (((offer.bytes[0] ?? 0) & NO_SECURITY_LAYER) === 0) {
      throw new ClientError(
        'refused',
        `${KERBEROS_FAILED}the broker requires a SASL security layer, which this client lacks`,
      )
    }
    await exchange((await this.#run({ kind: 'wrap', context: offer.context, bytes: CHOICE })).bytes)
  }

  /** For a protocol without a handshake: a token that is valid once, and `message` signed with its session key. */
  async sign(host: string, message: Uint8Array): Promise<{ readonly token: Uint8Array; readonly signed: Uint8Array }> {
    const { identity, service } = this
    const { bytes: token, context } = await this.#run({ kind: 'present', identity, target: { service, host } })
    return { token, signed: (await this.#run({ kind: 'wrap', context, bytes: message })).bytes }
  }

  async #run(request: GssClientRequest): Promise<GssClientResult> {
    return this.#resultOf(await this.#gss(request))
  }

  #resultOf(response: GssClientResponse): GssClientResult {
    if (response.kind === 'done') {
      this.#hasWorked = true
      return response
    }
    if (response.cause === 'unavailable') throw new Error(`${KERBEROS_UNAVAILABLE}${response.why}`)
    const hint = "; check the service name, and connect to the host name that the broker's principal has"
    const message = `${KERBEROS_FAILED}${response.why}${response.cause === 'unknown-target' ? hint : ''}`
    throw this.#hasWorked ? new Error(message) : new ClientError('refused', message)
  }
}

/** A broker that can't verify tickets disconnects, because an error response would make clients give up. */
function explainDisconnect(cause: unknown): never {
  if (!(cause instanceof RequestError) || cause.message !== CLOSED_BY_BROKER) throw cause
  const why = `${CLOSED_BY_BROKER} without verifying the ticket, as when it can't read its keytab; its log says why`
  throw new Error(`${KERBEROS_UNAVAILABLE}${why}`, { cause })
}
