// The server side of SASL/SCRAM, which responds to the client's two messages.

import { equalMacs } from '../crypto/mac.ts'
import { scramHash, scramHmac, type ScramCredential, type ScramMechanism } from './scram-credential.ts'
import {
  type ScramClientFirstMessage,
  readClientFinal,
  readClientFirst,
  formatScramServerFinal,
  formatScramServerFirst,
  toBase64,
} from './scram-messages.ts'

export interface ScramServerOptions {
  readonly mechanism: ScramMechanism
  /** The server nonce. It must be random, never reused, and consist of printable characters other than a comma. */
  readonly nonce: string
  /** Looks up a user's credential. For an unknown user, it must return a decoy that no password matches. */
  readonly credentialOf: (asked: Pick<ScramClientFirstMessage, 'user' | 'isToken'>) => ScramCredential
}

export type ScramStepResult =
  | { readonly kind: 'goes-on'; readonly text: string }
  | {
      readonly kind: 'proven'
      readonly text: string
      readonly user: string
      /** True if `user` is a delegation token id. */
      readonly isToken: boolean
      /** The credential that the client's proof matched. */
      readonly credential: ScramCredential
    }
  /** Authentication failed. `why` is for the server's log only and must not be sent to the client. */
  | { readonly kind: 'refused'; readonly why: string }

const WRONG_TOKEN =
  'there is no such delegation token, or its HMAC is wrong; delegation.token.secret.key must be the same on all nodes'

interface PendingExchange {
  readonly first: ScramClientFirstMessage
  readonly credential: ScramCredential
  readonly answered: string
}

const refused = (why: string): ScramStepResult => ({ kind: 'refused', why })

export class ScramServer {
  readonly #options: ScramServerOptions
  #begun: PendingExchange | undefined
  #ended = false

  constructor(options: ScramServerOptions) {
    this.#options = options
  }

  /** Processes the client's next message. */
  step(text: string): ScramStepResult {
    if (this.#ended) return refused('a SCRAM message arrived after the final one')
    if (this.#begun === undefined) return this.#begin(text)
    this.#ended = true
    return this.#prove(text, this.#begun)
  }

  #begin(text: string): ScramStepResult {
    const first = readClientFirst(text)
    if (first === undefined) return refused('the first SCRAM message is malformed')
    const { user, authorizationId } = first
    if (authorizationId !== '' && authorizationId !== user) {
      return refused('the authorization id is not the authenticating user')
    }
    const credential = this.#options.credentialOf(first)
    const nonce = first.nonce + this.#options.nonce
    const answered = formatScramServerFirst({ ...credential, nonce })
    this.#begun = { first, credential, answered }
    return { kind: 'goes-on', text: answered }
  }

  #prove(text: string, { first, credential, answered }: PendingExchange): ScramStepResult {
    const { mechanism } = this.#options
    const last = readClientFinal(text)
    if (last === undefined) return refused('the final SCRAM message is malformed')
    // Check only that the nonce ends with the server's random part, because librdkafka before 2.6.1 repeats the
    // client's part at the start.
    if (!last.nonce.endsWith(this.#options.nonce)) {
      return refused('the final SCRAM message has the wrong nonce')
    }
    if (last.channelBinding !== toBase64(first.gs2Header)) {
      return refused('the channel binding differs from the first SCRAM message')
    }
    const signed = `${first.bare},${answered},${last.withoutProof}`
    const signature = scramHmac(mechanism, credential.storedKey, signed)
    if (last.proof.byteLength !== signature.byteLength) return refused('the SCRAM proof has the wrong length')
    const clientKey = signature.map((byte, i) => byte ^ last.proof[i]!)
    if (!equalMacs(scramHash(mechanism, clientKey), credential.storedKey)) {
      return refused(first.isToken ? WRONG_TOKEN : 'there is no such user, or the password is wrong')
    }
    const proof = scramHmac(mechanism, credential.serverKey, signed)
    const { user, isToken } = first
    return { kind: 'proven', text: formatScramServerFinal(proof), user, isToken, credential }
  }
}
