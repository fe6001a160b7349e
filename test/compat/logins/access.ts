// Library-independent client credentials, and the requests that the authentication tests send to clients.

export interface ClientAuthSettings {
  /** host:port */
  readonly bootstrap: string
  /** The path of the trusted CA certificates. */
  readonly authorities: string
  /** The path of a file with the client's certificate and private key. */
  readonly certificate?: string
  /** The SASL mechanism. If absent, the client authenticates with its certificate. */
  readonly mechanism?: Mechanism
  readonly user?: string
  readonly password?: string
  /** An OAuth token for the user, for clients that are given one directly. */
  readonly token?: string
  /** The OAuth token endpoint, for clients that fetch a token with `user` and `password`. */
  readonly tokenEndpoint?: string
}

export type Mechanism = 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'OAUTHBEARER'

/** Asks the client to produce a record and consume it as a member of the group. */
export interface RoundTripRequest {
  readonly access: ClientAuthSettings
  readonly topic: string
  readonly group: string
  readonly value: string
  /** The timeout of the whole attempt. */
  readonly patienceMs: number
}

/** Asks the client to produce over one connection for `forMs` without errors. The response is the record count. */
export interface SustainedProduceRequest {
  readonly access: ClientAuthSettings
  readonly topic: string
  readonly forMs: number
}
