// The form in which the metadata remembers a user's group. Its length is limited, whatever the identity provider calls
// the group.

import { sha256Base64Url } from '../crypto/sha256.ts'

const GROUP_KEY_LENGTH_MAX = 16

/**
 * Returns the name itself or, if it is long, a digest. The function returns a key unchanged. Remembered groups count
 * only for Deny ACLs, so two names with the same key could only cause a denial.
 */
export const groupKeyOf = (name: string): string =>
  name.length <= GROUP_KEY_LENGTH_MAX ? name : sha256Base64Url(name).slice(0, GROUP_KEY_LENGTH_MAX)
