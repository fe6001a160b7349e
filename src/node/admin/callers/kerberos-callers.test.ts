// Kerberos tickets on the HTTP port, with a stand-in for the library. verify/kerberos has a real KDC.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpRequest } from '#foundation/env/http.ts'
import { SIM_REALM, simTicketToken, simWrap } from '#foundation/env/sim/sim-gssapi.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { parseKerberosNameRules } from '#foundation/security/identity/kerberos-names.ts'
import type { Revocation } from '#foundation/security/identity/revocation.ts'
import { verifySignedTicket } from '#kafka/broker/login/kerberos/gssapi-exchange.ts'
import { GssapiQueue } from '#kafka/broker/login/kerberos/gssapi-queue.ts'
import { testAuthenticator } from '../testing/test-authenticator.ts'
import type { KerberosCallers } from './callers.ts'
import { ticketAuthorization, ticketMessageFor } from './kerberos-callers.ts'

const SERVICE = `kafka/node@${SIM_REALM}`
const ALICE = `alice@${SIM_REALM}`
const simulation = new Simulation(1)
const env = simulation.host('node').boot()
const listener = {
  clock: env.clock,
  queue: new GssapiQueue(env, ''),
  acceptor: { keytab: '/keytab', principal: SERVICE, replayCache: '' },
  userOf: parseKerberosNameRules(['DEFAULT'], SIM_REALM),
  defaultRealm: SIM_REALM,
}
const kerberos: KerberosCallers = {
  verifier: {
    principal: SERVICE,
    verify: (ticket, expected, clientHost) => verifySignedTicket(listener, ticket, { expected, clientHost }),
  },
  allows: ({ remoteHost }) => remoteHost === '127.0.0.1',
  fingerprint: () => 'this node',
}
const revocations = new Map<string, Revocation>()
const callers = testAuthenticator({ env, kerberos, revocations: () => revocations })
const identify = (request: HttpRequest) => simulation.settle(callers.identify(request))

let nonce = 0
function request({
  client = ALICE,
  signer = client,
  recipient = 'this node',
  remoteHost = '127.0.0.1',
}: Record<string, string> = {}): HttpRequest {
  const token = simTicketToken({ client, service: SERVICE, nonce: nonce++ })
  const authorization = ticketAuthorization({ token, signed: simWrap(signer, ticketMessageFor(recipient)) })
  return { method: 'GET', path: '/', query: '', body: '', remoteHost, headers: { authorization } }
}

test('a ticket names its user once, and until a revocation', async () => {
  const first = request()
  const { principal, by, holds } = await identify(first)
  assert.deepEqual([principal?.name, by, holds()], ['alice', 'kerberos', true])
  await assert.rejects(identify(first), { code: 'NOT_READY' })
  revocations.set('alice', { notBeforeMs: 0, by: 'User:admin' })
  assert.equal(holds(), false)
  await assert.rejects(identify(request()), /revoked/)
  revocations.clear()
})

test('an invalid ticket is refused, even where anonymous callers are accepted', async () => {
  for (const invalid of [
    request({ recipient: 'another node' }),
    request({ signer: 'eve' }),
    request({ client: 'alice@OTHER.TEST' }),
    request({ remoteHost: '10.0.0.1' }),
    { ...request(), headers: { authorization: 'Chronik-Kerberos' } },
  ]) {
    await assert.rejects(identify(invalid), { code: 'UNAUTHORIZED' })
  }
})

test('the signed message chooses no SASL security layer, so it can not complete a login to a Kafka broker', () => {
  assert.equal(ticketMessageFor('this node')[0], 0)
})

test('the hint names what the port accepts, and nothing else', () => {
  const [local, remote] = [request(), request({ remoteHost: '10.0.0.1' })]
  assert.match(callers.hintFor(local), /^this port accepts no password or token yet; .*sasl\.mechanism=GSSAPI$/)
  assert.match(callers.hintFor(remote), /only with http\.kerberos=all$/)
  assert.deepEqual(
    [local, remote].map((from) => callers.kerberosPrincipalFor(from)),
    [SERVICE, undefined],
  )
  assert.doesNotMatch(testAuthenticator().hintFor(local), /certificate|Kerberos/)
  assert.match(testAuthenticator({ asksForCertificate: true }).hintFor(local), /^present a client certificate/)
})
