// The interface to an HTTP client for one URL that somebody else controls, such as the receiver of webhooks.

import type { OutgoingAnswer } from './outgoing-http.ts'

export interface EndpointHttpOptions {
  /** An `http:` or `https:` URL. */
  readonly url: string
  readonly timeoutMs: number
  /** Why no connection may go to this IP address, if so. It is asked for every address of each lookup. */
  readonly refusalOf: (address: string) => string | undefined
  /** The PEM CA certificates that verify the server. Default: the well-known public CAs. */
  readonly authorities?: Uint8Array | undefined
}

/** It has connections of its own, follows no redirect and uses no proxy. */
export interface EndpointHttp {
  /** Resolves with any status, and drops the response's body. Fails with `NetError`. */
  post(headers: Readonly<Record<string, string>>, body: Uint8Array): Promise<Omit<OutgoingAnswer, 'body'>>
  /** Fails the requests in flight. */
  close(): void
}

export type OpenEndpointHttp = (options: EndpointHttpOptions) => EndpointHttp
