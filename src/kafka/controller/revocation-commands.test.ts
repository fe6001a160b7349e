import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { isLoggedOut } from '#foundation/security/identity/revocation.ts'
import { USERS_WITH_DENIED_GROUPS_MAX } from './denied-group-commands.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { applyRecord } from './metadata/metadata-state.ts'
import { LOGOUTS_OF_USER_MAX, REVOCATIONS_MAX, USERS_WITH_LOGOUTS_MAX } from './revocation-commands.ts'
import { LoglessController } from './testing/logless-controller.ts'

const HOUR_MS = 3_600_000
const KEY = Buffer.alloc(32).toString('base64')
const PASSWORD = {
  user: 'alice',
  mechanism: 1,
  credential: { iterations: 4096, salt: KEY, storedKey: KEY, serverKey: KEY },
}

function rig() {
  const commands = new LoglessController()
  const fill = (count: number, recordOf: (i: number) => MetadataRecord): void => {
    for (let i = 0; i < count; i++) commands.state = applyRecord(commands.state, recordOf(i))
  }
  const revoke = async (user: string) => errorName((await commands.revokeUser({ user, by: 'User:admin' })).errorCode)
  const logOut = async (owner: string, id: string, expiresMs: number) =>
    errorName((await commands.endSession({ owner, id, expiresMs })).errorCode)
  return { commands, fill, revoke, logOut }
}

test('a revocation deletes the password, and every token whose secret the user could read', async () => {
  const { commands } = rig()
  await commands.alterUsers([PASSWORD])
  const create = (owner: string, requester: string, renewer: string) =>
    commands.createToken({
      owner: userPrincipal(owner),
      requester: userPrincipal(requester),
      renewers: [userPrincipal(renewer)],
      lifetimeMs: -1,
    })
  await Promise.all([
    create('alice', 'b', 'b'),
    create('b', 'alice', 'b'),
    create('b', 'b', 'alice'),
    create('b', 'b', 'b'),
  ])
  const { revoked } = await commands.revokeUser({ user: 'alice', by: 'User:admin' })
  assert.deepEqual(revoked, { notBeforeMs: 1_000, hadPassword: true, delegationTokens: 3 })
  assert.deepEqual([commands.state.users.size, [...commands.state.delegationTokens.keys()]], [0, ['id-4']])
  assert.equal((await create('b', 'alice', 'b')).token, null, 'a request that was on its way')
  commands.nowMs += 60_001
  assert.notEqual((await create('alice', 'alice', 'b')).token, null)
})

test("a revocation does not go back with the controller's clock", async () => {
  const { commands, revoke } = rig()
  await revoke('alice')
  commands.nowMs = 5
  await revoke('alice')
  assert.equal(commands.state.revocations.get('alice')?.notBeforeMs, 1_000)
})

test('a copy of an earlier revocation keeps its time and a newer password', async () => {
  const { commands } = rig()
  await commands.alterUsers([PASSWORD])
  const copy = async (notBeforeMs: number) =>
    (await commands.revokeUser({ user: 'alice', by: '', notBeforeMs })).revoked?.notBeforeMs
  assert.deepEqual([await copy(500), await copy(400), await copy(2 ** 60)], [500, 500, commands.nowMs])
  assert.equal(commands.state.users.size, 1)
})

test('the number of revocations and their names are limited', async () => {
  const { commands, fill, revoke } = rig()
  for (const name of ['', '*', 'ANONYMOUS', 'x'.repeat(1_001)]) assert.equal(await revoke(name), 'INVALID_REQUEST')
  fill(REVOCATIONS_MAX - 1, (i) => ({ type: 'revocation', user: `u${i}`, revocation: { notBeforeMs: 1, by: '' } }))
  assert.deepEqual(
    [await revoke('x'.repeat(1_000)), await revoke('b'), await revoke('u1')],
    ['NONE', 'POLICY_VIOLATION', 'NONE'],
  )
  await commands.reinstateUser('u1')
  assert.equal(await revoke('b'), 'NONE')
})

test("beyond a user's limit of logouts, none of them is undone, and newer sessions stay", async () => {
  const { commands, logOut } = rig()
  const sessions = Array.from({ length: LOGOUTS_OF_USER_MAX + 5 }, (_, i) => ({
    id: `s${i}`,
    expiresMs: 2_000 + ((i * 7) % 25),
  }))
  for (const { id, expiresMs } of sessions) await logOut('alice', id, expiresMs)
  const logouts = commands.state.logouts.get('alice')!
  assert.equal(logouts.sessions.length, LOGOUTS_OF_USER_MAX)
  assert.ok(sessions.every((session) => isLoggedOut(logouts, session)))
  assert.equal(isLoggedOut(logouts, { id: 'open', expiresMs: 2_010 }), false)
})

test('the users with logouts are limited, and forgotten an hour after their sessions expire', async () => {
  const { commands, fill, logOut } = rig()
  const logouts = { sessions: [{ id: 's', expiresMs: 2_000 }], endedThroughMs: 0 }
  fill(USERS_WITH_LOGOUTS_MAX, (i) => ({ type: 'logouts', owner: `u${i}`, logouts }))
  commands.nowMs = 2_000 + HOUR_MS - 1
  assert.deepEqual(
    [await logOut('new', 't', 2 * HOUR_MS), await logOut('u1', 't', 2 * HOUR_MS)],
    ['POLICY_VIOLATION', 'NONE'],
  )
  commands.nowMs++
  assert.equal(await logOut('new', 't', 2 * HOUR_MS), 'NONE')
  assert.equal(commands.state.logouts.size, USERS_WITH_LOGOUTS_MAX - 99)
})

test('groups follow the newest token, and the oldest user without a password makes way at the limit', async () => {
  const { commands, fill } = rig()
  const remember = async (user: string, groups: string[], issuedMs: number) => {
    await commands.rememberDeniedGroups({ user, groups, issuedMs })
    return commands.state.deniedGroups.get(user)?.groups
  }
  assert.equal(await remember('carl', [], 1), undefined)
  assert.deepEqual([await remember('carl', ['g'], 5), await remember('carl', [], 4)], [['g'], ['g']])
  assert.deepEqual([await remember('carl', [], 6), await remember('carl', ['g'], 5)], [[], []])
  fill(USERS_WITH_DENIED_GROUPS_MAX - 1, (i) => ({
    type: 'deniedGroups',
    user: `u${i}`,
    seen: { groups: ['g'], issuedMs: i },
  }))
  await commands.alterUsers([{ ...PASSWORD, user: 'u0' }])
  for (const user of ['a', 'b']) await remember(user, ['g'], 9)
  const { deniedGroups } = commands.state
  assert.deepEqual(
    [deniedGroups.size, ['carl', 'u0', 'u1'].filter((user) => deniedGroups.has(user))],
    [USERS_WITH_DENIED_GROUPS_MAX, ['u0']],
  )
})
