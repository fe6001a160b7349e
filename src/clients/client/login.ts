// SASL authentication of a connection (KIP-152).

import { messageOfError } from '#foundation/base/error-text.ts'
import { tryDecodeUtf8 } from '#foundation/base/try-parse.ts'
import type { Random } from '#foundation/env/env.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { ErrorCode, errorMessage } from '#foundation/protocol/error-codes.ts'
import { saslAuthenticate } from '#foundation/protocol/messages/sasl-authenticate.ts'
import { saslHandshake } from '#foundation/protocol/messages/sasl-handshake.ts'
import { encodeSaslPlainMessage } from '#foundation/security/sasl/plain.ts'
import { ScramClient } from '#foundation/security/sasl/scram-client.ts'
import { SCRAM_MECHANISMS, type ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import { ClientError } from './client-error.ts'
import type { BrokerConnection } from './connection.ts'
import type { KerberosLogin } from './kerberos-login.ts'
import type { TokenSource } from './oauth-tokens.ts'

export type ClientLogin = PasswordLogin | OAuthLogin | KerberosLogin

export interface PasswordLogin {
  readonly mechanism: 'PLAIN' | ScramMechanism
  readonly user: string
  readonly password: string
  /** If true, `user` is a delegation token's id and `password` its secret. */
  readonly isToken?: boolean
}

export interface OAuthLogin {
  readonly mechanism: 'OAUTHBEARER'
  readonly token: TokenSource
  /** Throws ClientError if the broker at this address must not get the token. */
  readonly checkBroker?: (address: NetAddress) => void
  /** SASL extensions (KIP-342), each as `name=value`. */
  readonly extensions: readonly string[]
}

export const LOGIN_MECHANISMS: readonly PasswordLogin['mechanism'][] = [
  'PLAIN',
  ...(Object.keys(SCRAM_MECHANISMS) as ScramMechanism[]),
]

export const isPasswordLogin = (login: ClientLogin | undefined): login is PasswordLogin =>
  login !== undefined && 'password' in login

const NONCE_BYTES = 24
const CREDENTIALS = { OAUTHBEARER: 'the OAuth token', GSSAPI: 'the Kerberos ticket' }

type SaslConnection = Pick<BrokerConnection, 'address' | 'request' | 'versionOf'>

/**
 * Authenticates, and returns the session's lifetime in ms, or 0 if unlimited (KIP-368). Throws ClientError `refused` if
 * the broker rejects the credentials, and RequestError if it does not respond.
 */
export async function authenticateWithSasl(
  connection: SaslConnection,
  login: ClientLogin,
  random: Random,
): Promise<number> {
  await handshake(connection, login.mechanism)
  let lifetimeMs = 0
  const exchangeBytes = async (message: Uint8Array): Promise<Uint8Array> => {
    const answer = await connection.request(saslAuthenticate, () => ({ authBytes: message }))
    lifetimeMs = answer.sessionLifetimeMs
    if (answer.errorCode === ErrorCode.NONE) return Uint8Array.from(answer.authBytes)
    const who = isPasswordLogin(login) ? `user ${login.user}` : CREDENTIALS[login.mechanism]
    throw new ClientError('refused', `${who}: ${answer.errorMessage ?? errorMessage(answer.errorCode)}`)
  }
  const exchange = async (message: Uint8Array | string): Promise<string> =>
    tryDecodeUtf8(await exchangeBytes(Buffer.from(message))) ?? ''
  if (login.mechanism === 'GSSAPI') {
    await login.authenticate(connection.address.host, exchangeBytes)
  } else if (login.mechanism === 'OAUTHBEARER') {
    login.checkBroker?.(connection.address)
    const parts = ['n,,', `auth=Bearer ${await login.token()}`, ...login.extensions, '', '']
    // RFC 7628: the server responds to an invalid token with a challenge that gives the reason.
    const reason = await exchange(parts.join('\u0001'))
    if (reason !== '') throw new ClientError('refused', `the broker rejects the OAuth token: ${reason}`)
  } else if (login.mechanism === 'PLAIN') {
    await exchange(encodeSaslPlainMessage(login))
  } else {
    const { mechanism, user, password, isToken = false } = login
    const nonce = Buffer.from(random.bytes(NONCE_BYTES)).toString('base64url')
    const client = new ScramClient({ mechanism, user, password, nonce, isToken })
    const first = await exchange(client.begin())
    const last = await exchange(scramStep(() => client.prove(first)))
    scramStep(() => client.check(last))
  }
  return lifetimeMs
}

async function handshake(connection: SaslConnection, mechanism: string): Promise<void> {
  if (connection.versionOf(saslHandshake) !== 1) {
    throw new ClientError('refused', 'the broker does not support SaslHandshake version 1, which this client needs')
  }
  const { errorCode, mechanisms } = await connection.request(saslHandshake, () => ({ mechanism }))
  if (errorCode === ErrorCode.UNSUPPORTED_SASL_MECHANISM) {
    const text = `the broker does not enable the SASL mechanism ${mechanism}; it enables ${mechanisms.join(', ')}`
    throw new ClientError('refused', text)
  }
  if (errorCode === ErrorCode.ILLEGAL_SASL_STATE) {
    throw new ClientError('refused', 'this listener does not use SASL; connect with security.protocol=PLAINTEXT or SSL')
  }
  if (errorCode !== ErrorCode.NONE) throw new ClientError('refused', errorMessage(errorCode))
}

function scramStep<T>(step: () => T): T {
  try {
    return step()
  } catch (error) {
    throw new ClientError('refused', `SASL authentication failed: ${messageOfError(error)}`)
  }
}
