// The metadata records that end access: a user's revocation, and a user's logouts from the console. Null removes the
// entry.

import { array, field, int64, nullable, string, struct } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const revocationRecord = defineRecord({
  id: 52,
  form: recordFormat('RevocationRecord', [
    field('user', string),
    field('revocation', nullable(struct([field('notBeforeMs', int64), field('by', string)]))),
  ]),
  apply: (state, { user, revocation }) => ({
    ...state,
    revocations: revocation === null ? state.revocations.without(user) : state.revocations.with(user, revocation),
  }),
  snapshot: { ofCluster: ({ revocations }) => Array.from(revocations, ([user, revocation]) => ({ user, revocation })) },
  changes: 'usersChanged',
})

const session = struct([field('id', string), field('expiresMs', int64)])

/**
 * `owner` is a digest of the user's name. Besides the listed sessions, all that expire up to `endedThroughMs` have
 * ended.
 */
export const logoutsRecord = defineRecord({
  id: 53,
  form: recordFormat('LogoutsRecord', [
    field('owner', string),
    field('logouts', nullable(struct([field('sessions', array(session)), field('endedThroughMs', int64)]))),
  ]),
  apply: (state, { owner, logouts }) => ({
    ...state,
    logouts: logouts === null ? state.logouts.without(owner) : state.logouts.with(owner, logouts),
  }),
  snapshot: { ofCluster: (image) => Array.from(image.logouts, ([owner, logouts]) => ({ owner, logouts })) },
  changes: 'usersChanged',
})
