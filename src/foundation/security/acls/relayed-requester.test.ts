import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { decodeRequester, encodeRequester } from './relayed-requester.ts'

/** Nodes of every later version must read this. */
const FIXTURE =
  '{"principal":{"type":"User","name":"ann","groups":["ops"],"hasUnknownGroups":true},' +
  '"clientHost":"::1","listener":"HTTP","via":"console"}'

test("a relayed requester has the caller's groups and host, but not the denials of its request", () => {
  const principal = { type: 'User', name: 'ann', groups: ['ops'], hasUnknownGroups: true } as const
  const requester = { principal, clientHost: '::1', listener: 'HTTP', via: 'console' } as const
  assert.equal(encodeRequester({ ...requester, denials: [] }), FIXTURE)
  assert.deepEqual(decodeRequester(FIXTURE), requester)
  assert.throws(() => decodeRequester(FIXTURE.replace('["ops"]', '"ops"')), ProtocolError)
})
