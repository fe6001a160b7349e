// What a server keeps of a password for SCRAM (RFC 5802): enough to check a login, and not enough to log in elsewhere. The bytes are
// those of Apache Kafka's ScramFormatter, which takes passwords as UTF-8 without preparing them further.

import { createHmac, hash as digest, pbkdf2Sync } from 'node:crypto'

/** As the protocol numbers them (KIP-554). */
export const SCRAM_MECHANISMS = {
  'SCRAM-SHA-256': { number: 1, hash: 'sha256', keyBytes: 32 },
  'SCRAM-SHA-512': { number: 2, hash: 'sha512', keyBytes: 64 },
} as const
export type ScramMechanism = keyof typeof SCRAM_MECHANISMS

/** Kafka's bounds: fewer are too easy to guess through, more take a client too long. */
export const SCRAM_ITERATIONS = { min: 4096, max: 16_384 } as const

export interface ScramCredential {
  readonly salt: Uint8Array
  readonly iterations: number
  readonly storedKey: Uint8Array
  readonly serverKey: Uint8Array
}

/** As much as the password itself to whoever logs in so. */
export interface SaltedPassword extends Pick<ScramCredential, 'salt' | 'iterations'> {
  readonly mechanism: ScramMechanism
  readonly saltedPassword: Uint8Array
}

const SALT_BITS = 130
const SALT_BYTES = 17

export function scramMechanismOf(number: number): ScramMechanism | undefined {
  const names = Object.keys(SCRAM_MECHANISMS) as ScramMechanism[]
  return names.find((name) => SCRAM_MECHANISMS[name].number === number)
}

export function hmac(mechanism: ScramMechanism, key: Uint8Array, text: string): Uint8Array {
  const mac = createHmac(SCRAM_MECHANISMS[mechanism].hash, key).update(text, 'utf8')
  return new Uint8Array(mac.digest())
}

export function hash(mechanism: ScramMechanism, bytes: Uint8Array): Uint8Array {
  return new Uint8Array(digest(SCRAM_MECHANISMS[mechanism].hash, bytes, 'buffer'))
}

/** Takes a millisecond or more, as it is meant to. */
export function saltPassword(
  mechanism: ScramMechanism,
  password: string,
  { salt, iterations }: Pick<ScramCredential, 'salt' | 'iterations'>,
): Uint8Array {
  const { hash: name, keyBytes } = SCRAM_MECHANISMS[mechanism]
  return new Uint8Array(pbkdf2Sync(password, salt, iterations, keyBytes, name))
}

export const clientKeyOf = (mechanism: ScramMechanism, saltedPassword: Uint8Array): Uint8Array =>
  hmac(mechanism, saltedPassword, 'Client Key')

export function credentialOf(
  mechanism: ScramMechanism,
  saltedPassword: Uint8Array,
  { salt, iterations }: Pick<ScramCredential, 'salt' | 'iterations'>,
): ScramCredential {
  return {
    salt,
    iterations,
    storedKey: hash(mechanism, clientKeyOf(mechanism, saltedPassword)),
    serverKey: hmac(mechanism, saltedPassword, 'Server Key'),
  }
}

/** Whether what somebody has shown is still among what the user logs in by. */
export function countsStill(
  shown: ScramCredential,
  known: ReadonlyMap<ScramMechanism, ScramCredential> | undefined,
): boolean {
  if (known === undefined) return false
  // A snapshot of the metadata makes all of them anew.
  for (const one of known.values()) {
    if (one === shown || Buffer.compare(one.storedKey, shown.storedKey) === 0) return true
  }
  return false
}

/**
 * Salts look like those that Kafka's tools make, a random number in base 36, so that nobody can tell by them where a user comes from, or
 * whether there is one (`decoyOf`). `random`: 17 bytes or more.
 */
export function saltOf(random: Uint8Array): Uint8Array {
  const number = BigInt(`0x${Buffer.from(random).toString('hex')}`)
  return new TextEncoder().encode(BigInt.asUintN(SALT_BITS, number).toString(36))
}

/** For each mechanism, what a password that is new becomes, with a salt of its own. */
export function saltedForAll(password: string, random: (bytes: number) => Uint8Array): readonly SaltedPassword[] {
  return (Object.keys(SCRAM_MECHANISMS) as ScramMechanism[]).map((mechanism) => {
    const options = { salt: saltOf(random(SALT_BYTES)), iterations: SCRAM_ITERATIONS.min }
    return { mechanism, ...options, saltedPassword: saltPassword(mechanism, password, options) }
  })
}

/**
 * For a name that no user has: a credential that no password fits, always the same one for the name as long as the secret `seed` is the
 * same. Who logs in so can't tell it from a wrong password.
 */
export function decoyOf(mechanism: ScramMechanism, seed: Uint8Array, user: string): ScramCredential {
  const part = (what: string): Uint8Array => hmac(mechanism, seed, `${mechanism} ${what} ${user}`)
  return {
    salt: saltOf(part('salt')),
    iterations: SCRAM_ITERATIONS.min,
    storedKey: part('stored key'),
    serverKey: part('server key'),
  }
}
