// Where a command sends its HTTP requests, and with which credentials.

import { Failure } from '#foundation/base/failure.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { NetError } from '#foundation/env/network.ts'
import type { HttpCall } from '#foundation/env/node/http/http-client.ts'

/** The HTTP addresses of a default three-node development cluster. */
export const DEFAULT_HTTP_ADDRESSES: readonly Address[] = [6092, 6093, 6094].map((port) => ({
  host: '127.0.0.1',
  port,
}))

/** Await it before each request, and send its result instead of `headers`. Throws NetError, Failure. */
export type HeaderSource = (
  address: Address,
  call: Pick<HttpCall, 'tls' | 'timeoutMs'>,
) => Promise<Record<string, string>>

export interface HttpRequestCredentials extends Pick<HttpCall, 'tls' | 'headers'> {
  /** Present if the credential is an OAuth token. */
  readonly oauthHeaders?: HeaderSource
  /** Present if the credential is a Kerberos ticket. */
  readonly kerberosHeaders?: HeaderSource
  /** Throws if a request to this address would send a password unencrypted over the network. */
  check(address: Address): void
  /** Throws if secrets in a request to this address, or in its response, would cross the network unencrypted. */
  checkSecrets(address: Address): void
  /**
   * Present if the addresses came from the cluster and not from the user. Await it before each request: it throws
   * NetError unless the address belongs to that cluster and may get the credentials.
   */
  readonly verify?: (address: Address) => Promise<void>
}

export interface HttpRoute {
  readonly addresses: readonly Address[]
  readonly entry: HttpRequestCredentials
}

export interface HttpTarget {
  readonly timeoutMs: number
  /**
   * Call it again after all addresses have failed, because the cluster may have other nodes by now. Throws
   * HttpNotFound.
   */
  readonly locate: () => Promise<HttpRoute>
}

/** The node responds, but the client has no credential for it now. The code says that the request was not sent. */
export class NoCredential extends NetError {
  constructor(message: string) {
    super('ECONNREFUSED', message)
  }
}

/** The bootstrap servers did not lead to a usable HTTP address. */
export class HttpNotFound extends Failure {
  /** Whether the cause may be transient, as when the nodes are starting. */
  readonly mayPass: boolean

  constructor(message: string, { mayPass = false } = {}) {
    super(message)
    this.mayPass = mayPass
  }
}
