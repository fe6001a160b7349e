// Test support: SCRAM users and authentication.

import assert from 'node:assert/strict'
import { encodeCredentialText, type ScramCredentialChange } from '#kafka/controller/alter-users.ts'
import type { UserImage } from '#kafka/controller/metadata/metadata-image.ts'
import { saslAuthenticate } from '#foundation/protocol/messages/sasl-authenticate.ts'
import { saslHandshake } from '#foundation/protocol/messages/sasl-handshake.ts'
import { encodeSaslPlainMessage } from '#foundation/security/sasl/plain.ts'
import {
  deriveScramCredential,
  saltPassword,
  SCRAM_MECHANISMS,
  type ScramMechanism,
} from '#foundation/security/sasl/scram-credential.ts'
import type { RawClient } from './raw-client.ts'

export const MECHANISMS = Object.keys(SCRAM_MECHANISMS) as ScramMechanism[]

export function setPasswordChanges(user: string, password: string): ScramCredentialChange[] {
  const options = { salt: new TextEncoder().encode('salt'), iterations: 4096 }
  return MECHANISMS.map((mechanism) => {
    const salted = saltPassword(mechanism, password, options)
    const credential = encodeCredentialText(deriveScramCredential(mechanism, salted, options))
    return { user, mechanism: SCRAM_MECHANISMS[mechanism].number, credential }
  })
}

export const deleteUserChanges = (user: string): ScramCredentialChange[] =>
  MECHANISMS.map((mechanism) => {
    return { user, mechanism: SCRAM_MECHANISMS[mechanism].number, credential: null }
  })

export async function authenticatePlain(client: RawClient, user: string, password: string): Promise<void> {
  await client.send(saslHandshake, 1, { mechanism: 'PLAIN' })
  const authBytes = encodeSaslPlainMessage({ user, password })
  const { errorCode } = await client.send(saslAuthenticate, 2, { authBytes })
  assert.equal(errorCode, 0)
}

export function scramUserWithPassword(password: string): UserImage {
  const options = { salt: new TextEncoder().encode('salt'), iterations: 4096 }
  const mechanism = 'SCRAM-SHA-256'
  const salted = saltPassword(mechanism, password, options)
  return new Map([[mechanism, deriveScramCredential(mechanism, salted, options)]])
}
