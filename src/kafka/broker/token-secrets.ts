// Derives the secrets (HMACs) of delegation tokens from this node's key. A client that presents one authenticates as
// the token's owner.

import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { type DelegationToken, tokenCredential, tokenSecret } from '#foundation/security/identity/delegation-token.ts'
import type { ScramCredential, ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'

interface Computed {
  readonly secret: Uint8Array
  /** Cached for each mechanism that has been used with this token. */
  readonly credentials: Map<ScramMechanism, ScramCredential>
}

type Tokens = ReadonlyMap<string, DelegationToken>

const inBase64 = (secret: Uint8Array): string => Buffer.from(secret).toString('base64')

export class TokenSecrets {
  readonly #metadata: Pick<MetadataView, 'image' | 'brokerConfigs'>
  /** By token id. */
  #computed = new Map<string, Computed>()
  /** Token ids by secret, rebuilt on the next lookup after the tokens change. */
  #ids: { readonly of: Tokens; readonly bySecret: ReadonlyMap<string, string> } | undefined

  constructor(metadata: Pick<MetadataView, 'image' | 'brokerConfigs'>) {
    this.#metadata = metadata
  }

  /** True if `delegation.token.secret.key` is set. */
  get areEnabled(): boolean {
    return this.#key !== ''
  }

  secretOf(id: string): Uint8Array {
    return this.#of(id).secret
  }

  idOf(secret: Uint8Array): string | undefined {
    const { delegationTokens: tokens } = this.#metadata.image
    if (this.#ids?.of !== tokens) {
      this.#evictDeleted(tokens)
      const bySecret = new Map(Array.from(tokens.keys(), (id) => [inBase64(this.secretOf(id)), id] as const))
      this.#ids = { of: tokens, bySecret }
    }
    return this.#ids.bySecret.get(inBase64(secret))
  }

  credentialOf(mechanism: ScramMechanism, id: string): ScramCredential | undefined {
    const { delegationTokens: tokens } = this.#metadata.image
    if (!this.areEnabled || !tokens.has(id)) return undefined
    if (this.#computed.size > 2 * tokens.size) this.#evictDeleted(tokens)
    const { secret, credentials } = this.#of(id)
    return credentials.getOrInsertComputed(mechanism, () => tokenCredential(mechanism, secret))
  }

  get #key(): string {
    return this.#metadata.brokerConfigs()['delegation.token.secret.key']
  }

  #of(id: string): Computed {
    const known = this.#computed.get(id)
    if (known !== undefined) return known
    const computed = { secret: tokenSecret(this.#key, id), credentials: new Map() }
    this.#computed.set(id, computed)
    return computed
  }

  #evictDeleted(tokens: Tokens): void {
    for (const id of this.#computed.keys()) if (!tokens.has(id)) this.#computed.delete(id)
  }
}
