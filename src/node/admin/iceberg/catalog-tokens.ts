// The bearer tokens of the Iceberg catalog. They are signed instead of stored, so every node accepts them, also after a
// restart or behind a load balancer. The key includes the user's credentials, so a new password or the user's deletion
// revokes them.

import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import { equalMacs, hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { SESSION_HOURS_MAX } from '../callers/auth-methods.ts'

export const CATALOG_TOKEN_SECONDS = SESSION_HOURS_MAX * 3600
const PREFIX = 'chronik-iceberg'

/**
 * `decoySeed` is a random secret of the cluster. It is named for its other use, faking unknown users' SCRAM
 * credentials.
 */
type Secrets = Pick<MetadataImage, 'users' | 'decoySeed'>

export const isCatalogToken = (token: string): boolean => token.startsWith(`${PREFIX}.`)

/** Returns undefined if there is no such user. */
export function issueCatalogToken(secrets: Secrets, user: string, nowMs: number): string | undefined {
  const expiresAt = Math.floor(nowMs / 1000) + CATALOG_TOKEN_SECONDS
  // Four parts, because clients take a token of three for a JWT.
  return signed(secrets, user, `${PREFIX}.${Buffer.from(user).toString('base64url')}.${expiresAt}`)
}

/** Returns the token's user, or undefined if the token is forged, expired or revoked. */
export function userOfCatalogToken(secrets: Secrets, token: string, nowMs: number): string | undefined {
  const [, name = '', expiresAt = ''] = token.split('.')
  const user = Buffer.from(name, 'base64url').toString()
  const expected = signed(secrets, user, `${PREFIX}.${name}.${expiresAt}`)
  const isValid = expected !== undefined && equalMacs(Buffer.from(token), Buffer.from(expected))
  return isValid && nowMs < Number(expiresAt) * 1000 ? user : undefined
}

function signed({ users, decoySeed }: Secrets, user: string, claims: string): string | undefined {
  const credentials = users.get(user)
  if (credentials === undefined || decoySeed === undefined) return undefined
  const keys = [...credentials.keys()].toSorted().map((mechanism) => credentials.get(mechanism)!.storedKey)
  // The cluster's random seed keeps a stolen token from being used to guess the password offline.
  const mac = hmacSha256(Buffer.concat(keys), [decoySeed, Buffer.from(claims)])
  return `${claims}.${Buffer.from(mac).toString('base64url')}`
}
