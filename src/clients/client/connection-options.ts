// The options of a connection to a broker (`connection.ts`), and of one request on it.

import type { ConnectTls } from '#foundation/env/tls.ts'
import type { ClientLogin } from './login.ts'

export interface ConnectionOptions {
  readonly clientId: string
  /** How long the broker may send nothing while a response is outstanding. A request can override it. */
  readonly requestTimeoutMs: number
  readonly connectTimeoutMs: number
  /** The maximum size of a response. */
  readonly responseBytesMax: number
  /** The maximum number of in-flight requests. Further requests are queued. */
  readonly inFlightMax: number
  /** If absent, the connection is plaintext. */
  readonly tls?: ConnectTls | undefined
  /** If absent, the client does not authenticate with SASL. */
  readonly login?: ClientLogin | undefined
  /** For a node's client: the requester whose ACLs apply (`encodeRequester`). A request can override it. */
  readonly onBehalfOf?: string | undefined
  /** Also connect to a Chronik cluster below `OLDEST_RUNNING_LEVEL`, which may ignore or mishandle what this client sends. */
  readonly acceptsOlderCluster?: boolean | undefined
}

export const CONNECTION_DEFAULTS: ConnectionOptions = {
  clientId: 'chronik',
  requestTimeoutMs: 30_000,
  connectTimeoutMs: 10_000,
  responseBytesMax: 256 * 1024 * 1024,
  inFlightMax: 100,
}

export interface RequestOptions {
  readonly timeoutMs?: number
  /** The highest API version to use, for when later versions require data that the caller does not have. */
  readonly versionMax?: number
  readonly onBehalfOf?: string | undefined
}
