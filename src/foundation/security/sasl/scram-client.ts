// The client side of SASL/SCRAM. It proves knowledge of the password without sending it, and verifies that the server
// has the credential too.

import { equalMacs } from '../crypto/mac.ts'
import {
  clientKeyOf,
  deriveScramCredential,
  scramHmac,
  saltPassword,
  SCRAM_ITERATIONS,
  type ScramMechanism,
} from './scram-credential.ts'
import {
  formatScramClientFinal,
  buildScramClientFirst,
  type ScramClientFirstMessage,
  readServerFinal,
  readServerFirst,
  toBase64,
} from './scram-messages.ts'

/** The limit keeps a malicious server from tying up this process's CPU. */
const ITERATIONS_MAX = 64 * SCRAM_ITERATIONS.max

export class ScramClient {
  readonly #mechanism: ScramMechanism
  readonly #password: string
  readonly #first: ScramClientFirstMessage
  #expected: Uint8Array | undefined

  /** `nonce` must be random, never reused, and consist of printable characters other than a comma. */
  constructor(options: {
    readonly mechanism: ScramMechanism
    readonly user: string
    readonly password: string
    readonly nonce: string
    /** True if `user` is a delegation token id and `password` is the token's secret. */
    readonly isToken?: boolean
  }) {
    this.#mechanism = options.mechanism
    this.#password = options.password
    this.#first = buildScramClientFirst(options.user, options.nonce, options.isToken)
  }

  begin(): string {
    return this.#first.gs2Header + this.#first.bare
  }

  /** Returns the client-final message for the server-first message. Throws if that is invalid. */
  prove(answered: string): string {
    const server = readServerFirst(answered)
    if (server === undefined) throw new Error('the server sent a malformed SCRAM message')
    if (!server.nonce.startsWith(this.#first.nonce) || server.nonce === this.#first.nonce) {
      throw new Error("the server's SCRAM message has the wrong nonce")
    }
    if (server.iterations > ITERATIONS_MAX) {
      throw new Error(`the server asks for ${server.iterations} iterations, which are too many`)
    }
    // Require a minimum iteration count, because a fake server could otherwise brute-force the password cheaply from
    // the client's proof.
    if (server.iterations < SCRAM_ITERATIONS.min) {
      throw new Error(`the server asks for ${server.iterations} iterations, which are too few`)
    }
    const salted = saltPassword(this.#mechanism, this.#password, server)
    const { storedKey, serverKey } = deriveScramCredential(this.#mechanism, salted, server)
    const withoutProof = `c=${toBase64(this.#first.gs2Header)},r=${server.nonce}`
    const signed = `${this.#first.bare},${answered},${withoutProof}`
    const signature = scramHmac(this.#mechanism, storedKey, signed)
    const proof = clientKeyOf(this.#mechanism, salted).map((byte, i) => byte ^ signature[i]!)
    this.#expected = scramHmac(this.#mechanism, serverKey, signed)
    return formatScramClientFinal({ withoutProof, proof })
  }

  /** Verifies the server-final message. Throws unless it proves that the server has the user's credential. */
  check(answered: string): void {
    const signature = readServerFinal(answered)
    if (signature !== undefined && this.#expected !== undefined) {
      if (equalMacs(signature, this.#expected)) return
    }
    throw new Error("the server's SCRAM signature is wrong")
  }
}
