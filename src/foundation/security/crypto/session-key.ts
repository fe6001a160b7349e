// Derives the key of the console's session cookies from the cluster secret.

import { scryptSync } from 'node:crypto'

export const SESSION_KEY_BYTES = 32

/**
 * Takes about 50 ms, so call it once at startup. It is slow because anybody can get a cookie to test guesses of the
 * secret with.
 */
export const deriveSessionKey = (clusterSecret: string): Uint8Array =>
  scryptSync(clusterSecret, 'chronik console sessions', SESSION_KEY_BYTES)
