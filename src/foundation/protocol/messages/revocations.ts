// Chronik's own APIs that list, add and remove revocations. Each invalidates the credentials that were issued to a user
// before `notBeforeMs`.

import { defineApi } from '../message.ts'
import { array, bool, field, int16, int32, int64, nullable, string, struct } from '../schema.ts'

const RESULT = [
  field('throttleTimeMs', int32, { default: 0 }),
  field('errorCode', int16),
  field('errorMessage', nullable(string)),
] as const
/** `by` is the principal that revoked the user. */
const revocation = struct([field('user', string), field('notBeforeMs', int64), field('by', string)])

export const listRevocationsApi = defineApi({
  name: 'ListRevocations',
  versions: [0, 0],
  request: struct([]),
  response: struct([...RESULT, field('revocations', array(revocation))]),
})

export const revokeUserApi = defineApi({
  name: 'RevokeUser',
  versions: [0, 0],
  /** A negative `notBeforeMs` means now. Any other copies an earlier revocation, and deletes nothing. */
  request: struct([
    field('user', string),
    field('notBeforeMs', int64),
    // A name that may be mistyped gets RESOURCE_NOT_FOUND, and is not revoked.
    field('refusesUnknown', bool, { tag: 0, default: false }),
  ]),
  response: struct([
    ...RESULT,
    field(
      'report',
      nullable(
        struct([
          field('revocation', revocation),
          field('hadPassword', bool),
          field('delegationTokens', int32),
          field('acls', int32),
          field('warnings', array(string)),
          // The user's names on other listeners, which were revoked too.
          field('otherNames', array(string), { tag: 0 }),
          // The metadata has nothing of this user, so the name may be mistyped.
          field('isUnknown', bool, { tag: 1, default: false }),
          // OAuth tokens that are issued up to this long after the revocation are refused too.
          field('oauthSkewMs', int64, { tag: 2, default: 0 }),
        ]),
      ),
    ),
  ]),
})

export const reinstateUserApi = defineApi({
  name: 'ReinstateUser',
  versions: [0, 0],
  request: struct([field('user', string)]),
  response: struct([...RESULT]),
})
