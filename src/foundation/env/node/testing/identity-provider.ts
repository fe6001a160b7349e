// Test support: an OAuth identity provider with its signing keys and tokens.

import { generateKeyPairSync, type KeyObject, sign } from 'node:crypto'

const [ISSUER, AUDIENCE] = ['https://id', 'kafka']

/** The configs with which a node expects the issuer and audience that the tokens have by default. */
export const EXPECTED_TOKEN_CONFIGS = {
  'sasl.oauthbearer.expected.issuer': ISSUER,
  'sasl.oauthbearer.expected.audience': AUDIENCE,
}

export class IdentityProvider {
  #keys: { readonly id: string; readonly publicKey: KeyObject; readonly privateKey: KeyObject }[] = []

  constructor() {
    this.rotate('first')
  }

  /** Switches to a new signing key, and stops publishing the old ones. */
  rotate(id: string): void {
    this.#keys = [{ id, ...generateKeyPairSync('ec', { namedCurve: 'P-256' }) }]
  }

  get published(): Uint8Array {
    const keys = this.#keys.map(({ id, publicKey }) => ({ ...publicKey.export({ format: 'jwk' }), kid: id }))
    return new TextEncoder().encode(JSON.stringify({ keys }))
  }

  tokenFor(
    user: string,
    endsMs: number,
    { header, claims }: { readonly header?: object; readonly claims?: object } = {},
  ): string {
    const { id, privateKey } = this.#keys[0]!
    const text = [
      { alg: 'ES256', kid: id, ...header },
      { iss: ISSUER, aud: AUDIENCE, sub: user, exp: Math.floor(endsMs / 1000), ...claims },
    ]
      .map((part) => Buffer.from(JSON.stringify(part)).toString('base64url'))
      .join('.')
    const signature = sign('sha256', Buffer.from(text), { key: privateKey, dsaEncoding: 'ieee-p1363' })
    return `${text}.${signature.toString('base64url')}`
  }

  /** The SASL OAUTHBEARER message with which a client authenticates as `user`. */
  messageFor(user: string, endsMs: number, header: object = {}): Uint8Array {
    const token = this.tokenFor(user, endsMs, { header })
    return Buffer.from(`n,,\u0001auth=Bearer ${token}\u0001\u0001`)
  }
}
