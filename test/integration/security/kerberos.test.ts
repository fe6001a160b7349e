// SASL/GSSAPI in simulated time, with a stand-in for the Kerberos library. verify/kerberos has a real KDC.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reinstateUser, revokeUser } from '#clients/client/admin/revocations.ts'
import { runClusterCommand } from '#commands/cli/testing/sim-cluster-command.ts'
import { SimulatedCliRunner } from '#commands/cli/testing/sim-commands.ts'
import { STANDARD_AUTHORIZER } from '#foundation/base/config/authorization-configs.ts'
import { SIM_REALM, type SimTicket, simTicketToken, simWrap } from '#foundation/env/sim/sim-gssapi.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { GSSAPI_WAITING_MAX, GssapiQueue } from '#kafka/broker/login/kerberos/gssapi-queue.ts'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { SIM_SASL_PORT, SimCluster } from '#node/server/testing/sim-cluster.ts'

const SERVICE = `kafka/node@${SIM_REALM}`
const ALICE = `alice@${SIM_REALM}`
const KERBEROS = {
  'sasl.enabled.mechanisms': 'GSSAPI',
  'chronik.sasl.kerberos.keytab': '/keytab',
  'chronik.sasl.kerberos.principal': SERVICE,
  'delegation.token.secret.key': 'shows the name of a user',
}
const NO_LAYER = [1, 0, 0, 0]
const EMPTY = new Uint8Array(0)

let nonce = 0
const ticket = (client: string, fields: Partial<SimTicket> = {}) =>
  simTicketToken({ client, service: SERVICE, nonce: nonce++, ...fields })
const choice = (client: string, bytes = NO_LAYER) => simWrap(client, Uint8Array.from(bytes))
const tokensOf = (client: string) => [ticket(client), choice(client)]

async function kerberosRig(config: Readonly<Record<string, string>> = {}) {
  const lines: string[] = []
  const log = (line: string) => lines.push(line)
  const cluster = await SimCluster.start({ nodes: 1, asksForLogin: true, config: { ...KERBEROS, ...config }, log })
  const { network } = cluster.simulation.host('user').boot()
  const connect = () => cluster.settle(RawClient.connect(network, SIM_SASL_PORT, { host: 'node-1' }))
  const whoami = async (client: RawClient): Promise<string> =>
    (await client.send(APIS.CreateDelegationToken, 2, { renewers: [], maxLifetimeMs: -1 })).principalName
  const exchange = async (client: RawClient, tokens: readonly Uint8Array[]): Promise<string> => {
    await client.send(APIS.SaslHandshake, 1, { mechanism: 'GSSAPI' })
    for (const authBytes of tokens) {
      const { errorCode } = await client.send(APIS.SaslAuthenticate, 2, { authBytes })
      if (errorCode === ErrorCode.SASL_AUTHENTICATION_FAILED) return 'refused'
    }
    return whoami(client)
  }
  const orClosed = (outcome: Promise<string>) =>
    cluster.settle(outcome.catch((error: Error) => (/closed/.test(error.message) ? 'closed' : Promise.reject(error))))
  return {
    cluster,
    lines,
    connect,
    whoami: (client: RawClient) => orClosed(whoami(client)),
    /** Returns the user's name, `refused` or `closed`. */
    login: async (tokens: readonly Uint8Array[], client?: RawClient) =>
      orClosed(exchange(client ?? (await connect()), tokens)),
  }
}

test('only a whole exchange with a valid ticket and no security layer authenticates', async () => {
  const { login } = await kerberosRig()
  const first = tokensOf(ALICE)
  const mutual = () => ticket(ALICE, { isMutual: true })
  const oversized = Buffer.concat([ticket(ALICE), Buffer.alloc(65_536, ' ')])
  for (const [what, tokens, outcome] of [
    ['the usual exchange', first, 'alice'],
    ['mutual authentication', [mutual(), EMPTY, choice(ALICE)], 'alice'],
    ['an authorization id', [ticket(ALICE), choice(ALICE, [...NO_LAYER, ...Buffer.from('admin')])], 'alice'],
    ['a replay', first, 'closed'],
    ['only a ticket', [ticket(ALICE)], 'closed'],
    ['no empty token', [mutual(), choice(ALICE)], 'refused'],
    ['no ticket', [choice(ALICE)], 'refused'],
    ['another service', [ticket(ALICE, { service: `HTTP/node@${SIM_REALM}` })], 'refused'],
    ['another session key', [ticket(ALICE), choice('eve')], 'refused'],
    ['a security layer', [ticket(ALICE), choice(ALICE, [5, 0, 16, 0])], 'refused'],
    ['a short choice', [ticket(ALICE), choice(ALICE, [1])], 'refused'],
    ['an oversized token', [oversized], 'refused'],
    ['another realm', tokensOf('alice@OTHER.TEST'), 'refused'],
  ] as const) {
    assert.equal(await login(tokens), outcome, what)
  }
})

test("a listener's rules name the user, who must re-authenticate in time and under the same name", async () => {
  const { cluster, connect, login, whoami } = await kerberosRig({
    'listener.name.sasl_plaintext.sasl.kerberos.principal.to.local.rules': 'RULE:[1:$1]/U',
    'listener.name.sasl_plaintext.gssapi.connections.max.reauth.ms': '3000',
  })
  const [timely, late] = [await connect(), await connect()]
  for (const client of [timely, late]) assert.equal(await login(tokensOf(ALICE), client), 'ALICE')
  await cluster.pass(2_000)
  assert.equal(await login(tokensOf(ALICE), timely), 'ALICE')
  await cluster.pass(2_000)
  assert.deepEqual([await whoami(timely), await whoami(late)], ['ALICE', 'closed'])
  assert.equal(await login(tokensOf(`bob@${SIM_REALM}`), timely), 'refused')
})

test('a ticket that was shown long ago does not renew a session', async () => {
  const { cluster, connect, login } = await kerberosRig({ 'connections.max.reauth.ms': '3000' })
  const client = await connect()
  assert.equal(await login(tokensOf(ALICE), client), 'alice')
  await cluster.settle(client.send(APIS.SaslHandshake, 1, { mechanism: 'GSSAPI' }))
  await cluster.settle(client.send(APIS.SaslAuthenticate, 2, { authBytes: ticket(ALICE) }))
  await cluster.pass(61_000)
  const finished = client.send(APIS.SaslAuthenticate, 2, { authBytes: choice(ALICE) })
  await cluster.settle(assert.rejects(finished, /closed/))
})

test("a revocation closes a user's connections, and refuses every ticket until the user is reinstated", async () => {
  const { cluster, connect, login, lines } = await kerberosRig()
  const [admin, client] = [cluster.client(), await connect()]
  assert.equal(await login(tokensOf(ALICE), client), 'alice')
  await cluster.settle(revokeUser(admin, 'alice'))
  await cluster.settle(client.closed, 1_000)
  assert.equal(await login(tokensOf(`alice/host@${SIM_REALM}`)), 'refused')
  assert.match(lines.find((line) => line.includes('authentication failed')) ?? '', /user\W+alice.*revoked/)
  await cluster.settle(reinstateUser(admin, 'alice'))
  assert.equal(await login(tokensOf(ALICE)), 'alice')
})

test('revoking and reinstating say what happens to Kerberos tickets', async () => {
  const chronik = new SimulatedCliRunner((await kerberosRig()).cluster)
  assert.match((await chronik.run('user revoke alice --yes')).said, /every Kerberos ticket.*later one.*user reinstate/)
  assert.match((await chronik.run('user reinstate alice')).said, /Kerberos tickets .*accepted again/)
})

test('a login that ends without an error counts as refused', async () => {
  const { cluster, login } = await kerberosRig()
  const tokens = tokensOf(ALICE)
  assert.deepEqual([await login(tokens), await login(tokens)], ['alice', 'closed'])
  assert.equal(cluster.node(1).metrics.sum('chronik_logins_refused_total'), 1)
})

test('an ACL or a revocation for a whole Kerberos principal warns that it misses the user', async () => {
  const { cluster } = await kerberosRig({
    'authorizer.class.name': STANDARD_AUTHORIZER,
    'super.users': 'User:ANONYMOUS',
  })
  const chronik = new SimulatedCliRunner(cluster)
  for (const command of ['acl add --deny read --topic orders --user', 'user revoke']) {
    assert.match((await chronik.run(`${command} ${ALICE}`)).said, /matches no Kerberos user.*use alice,/)
    assert.doesNotMatch((await chronik.run(`${command} alice`)).said, /matches no/)
  }
})

test('a refused client is referred to the log, which names the default realm and a mismatched host', async () => {
  const { cluster, connect, login, lines } = await kerberosRig()
  const client = await connect()
  await login(tokensOf('alice@OTHER.TEST'))
  assert.ok(lines.some((line) => line.includes(`no user name; the default realm is ${SIM_REALM}`)))
  await cluster.settle(client.send(APIS.SaslHandshake, 1, { mechanism: 'GSSAPI' }))
  const { errorMessage } = await cluster.settle(client.send(APIS.SaslAuthenticate, 2, { authBytes: choice(ALICE) }))
  assert.match(errorMessage ?? '', /Kerberos ticket .* log says why/)

  assert.match(lines.join('\n'), /lacks the advertised host name/)
  const matching = await kerberosRig({ 'chronik.sasl.kerberos.principal': `kafka/node-1@${SIM_REALM}` })
  assert.doesNotMatch(matching.lines.join('\n'), /lacks the advertised host name/)
})

test("every node's status names a keytab that has vanished, and its node keeps leading", async () => {
  const cluster = await SimCluster.start({ nodes: 3, asksForLogin: true, config: KERBEROS })
  const operator = { cluster, env: cluster.simulation.host('user').boot(), may: () => true }
  const statusAfter = async (hasKeytabs: boolean): Promise<string> => {
    cluster.simulation.host('node-2').hasKeytabs = hasKeytabs
    await cluster.pass(10_000)
    return (await runClusterCommand(operator, 'status')).out
  }
  assert.match(
    await statusAfter(false),
    /^degraded +node 2, kerberos: listener SASL_PLAINTEXT .* \/keytab is missing$/m,
  )
  assert.doesNotMatch(await statusAfter(true), /kerberos/)
})

test('GSSAPI can not be enabled while a node runs', async () => {
  const cluster = await SimCluster.start({ nodes: 1, asksForLogin: true })
  const configs = [{ name: 'sasl.enabled.mechanisms', configOperation: 2, value: 'GSSAPI' }]
  const request = { resources: [{ resourceType: 4, resourceName: '1', configs }], validateOnly: false }
  const { responses } = await cluster.settle((await cluster.connect(1)).send(APIS.IncrementalAlterConfigs, 1, request))
  assert.match(responses[0]?.errorMessage ?? '', /GSSAPI .* at startup/)
})

test('a node does not start with a Kerberos setting that it can not enforce', async () => {
  for (const [name, value, message] of [
    ['chronik.sasl.kerberos.keytab', '', /set chronik\.sasl\.kerberos\.keytab/],
    ['chronik.sasl.kerberos.principal', '*', /not a single Kerberos principal/],
    ['chronik.sasl.kerberos.principal', 'kafka/node@OTHER.TEST', /no key of kafka\/node@OTHER/],
    ['chronik.sasl.kerberos.config.file', '/krb5.conf', /config\.file: there is no file \/krb5\.conf$/],
    ['sasl.kerberos.service.name', 'broker', /only tickets for the service kafka/],
    ['sasl.kerberos.principal.to.local.rules', 'RULE:x', /rules: "RULE:x" is not a rule/],
    ['listener.name.typo.sasl.kerberos.principal.to.local.rules', 'DEFAULT', /there is no listener typo/],
    ['listener.name.sasl_plaintext.plain.sasl.kerberos.principal.to.local.rules', 'DEFAULT', /only to GSSAPI/],
    ['sasl.enabled.mechanisms', 'PLAIN', /no listener uses Kerberos/],
  ] as const) {
    const cluster = SimCluster.off({ nodes: 1, asksForLogin: true, config: { ...KERBEROS, [name]: value } })
    assert.match(await cluster.refusal(1), message)
  }
})

test('a client that fills the queue neither delays nor displaces another', async () => {
  const simulation = new Simulation(1)
  const queue = new GssapiQueue(simulation.host('node').boot(), '')
  const request = { kind: 'unwrap', context: EMPTY, token: EMPTY } as const
  const outcomes: string[] = []
  const run = async (host: string) => {
    const response = await queue.run(request, host)
    outcomes.push(response.kind === 'failed' && response.isRetriable ? `${host} may retry` : host)
  }
  const flood = Array.from({ length: GSSAPI_WAITING_MAX + 1 }, () => run('busy'))
  await simulation.settle(run('quiet').then(() => Promise.all([queue.close(), ...flood])))
  assert.deepEqual(outcomes.slice(0, 4), ['busy may retry', 'busy', 'busy', 'quiet'])
})
