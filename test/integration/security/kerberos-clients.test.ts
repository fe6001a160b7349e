// What long-running clients say when their Kerberos login begins to fail. verify/kerberos has a real KDC.

import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { KerberosLogin } from '#clients/client/kerberos-login.ts'
import { AdminClient, type AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import { explainClientError } from '#commands/cli-common/connect/cluster-errors.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { GssClient, GssClientFailure } from '#foundation/env/gssapi-client.ts'
import { SIM_REALM, simTicketToken, simWrap } from '#foundation/env/sim/sim-gssapi.ts'
import { SIM_SASL_PORT, SimCluster } from '#node/server/testing/sim-cluster.ts'
import { ClusterFollower } from '#side-processes/cluster-reader/cluster-follower.ts'
import { App, CONFIG } from '../jobs/app.ts'

const [SERVICE, ALICE] = [`kafka/node@${SIM_REALM}`, `alice@${SIM_REALM}`]
const EXPIRED: GssClientFailure = { kind: 'failed', cause: 'other', why: 'the ticket has expired' }
const NO_KDC: GssClientFailure = { kind: 'failed', cause: 'unavailable', why: 'no KDC has responded' }

/** Every Kerberos login of the test uses a stand-in for the library, which fails while `library.failure` is set. */
async function kerberosRig(t: TestContext) {
  const config = {
    ...CONFIG,
    'sasl.enabled.mechanisms': 'GSSAPI',
    'chronik.sasl.kerberos.keytab': '/keytab',
    'chronik.sasl.kerberos.principal': SERVICE,
    'connections.max.reauth.ms': '5000',
  }
  const cluster = await SimCluster.start({ nodes: 1, asksForLogin: true, config })
  const library: { failure: GssClientFailure | undefined } = { failure: undefined }
  let nonce = 0
  const gss: GssClient = async (request) => {
    const done = (bytes: Uint8Array) => ({ kind: 'done', bytes, context: new Uint8Array(0) }) as const
    if (request.kind === 'verify') return done(new Uint8Array(0))
    if (request.kind === 'wrap') return done(simWrap(ALICE, request.bytes))
    if (request.kind === 'unwrap') return done(request.bytes.subarray(ALICE.length))
    return library.failure ?? done(simTicketToken({ client: ALICE, service: SERVICE, nonce: nonce++, isMutual: true }))
  }
  const login = new KerberosLogin(gss, { principal: '', keytab: '', ticketCache: '', usesTicketCache: true }, 'kafka')
  const [authenticate, sign] = [login.authenticate.bind(login), login.sign.bind(login)]
  t.mock.method(KerberosLogin.prototype, 'authenticate', authenticate)
  t.mock.method(KerberosLogin.prototype, 'sign', sign)
  const env = cluster.simulation.host('user').boot()
  const client = new Cluster(env, { bootstrap: [{ host: 'node-1', port: SIM_SASL_PORT }], login })
  return { cluster, library, env, client }
}

for (const [failure, code] of [
  [EXPIRED, 'unauthorized'],
  [NO_KDC, 'unavailable'],
] as const) {
  test(`a worker and a queue report ${code} while ${failure.why}, and then recover`, async (t) => {
    const { cluster, library } = await kerberosRig(t)
    const app = new App(cluster)
    const options = { bootstrap: `node-1:${SIM_SASL_PORT}`, sasl: { mechanism: 'GSSAPI' }, timeout: 6_000 } as const
    const queue = app.queue('jobs', options)
    app.worker('jobs', () => {}, options)
    await app.settle(queue.add('first'))
    await app.until(/^completed first/)
    library.failure = failure
    await cluster.pass(10_000)
    for (let i = 0; i < 3; i++) {
      await assert.rejects(app.settle(queue.add('refused')), { code, message: new RegExp(failure.why) })
    }
    await app.until(/^error/, 4)
    const errors = app.events.filter((event) => event.startsWith('error'))
    for (const error of errors) assert.match(error, new RegExp(`^error ${code} .*${failure.why}`))
    library.failure = undefined
    await app.settle(queue.add('last'))
    await app.until(/^completed last/)
  })
}

test('a backup that can not look up leaders names the failed login', async (t) => {
  const { cluster, library, client } = await kerberosRig(t)
  await cluster.settle(client.refresh([]))
  library.failure = EXPIRED
  await cluster.pass(10_000)
  const warnings: string[] = []
  const log = { warn: (...line: unknown[]) => warnings.push(JSON.stringify(line)) }
  const follower = new ClusterFollower({ job: 'backup', cluster: client, log } as never)
  follower.add({ topic: 'orders', topicId: 'id', partition: 0, name: 'orders-0' } as never)
  await cluster.pass(15_000)
  assert.match(warnings.join('\n'), /^\["the backup can not find the leaders .*Kerberos: the ticket has expired/)
})

test('an HTTP request without a ticket names the failed login', async (t) => {
  const { cluster, library, env } = await kerberosRig(t)
  const body = JSON.stringify({ fingerprint: 'node', kerberosPrincipal: SERVICE })
  const context: Partial<AdminCliContext> = {
    env,
    environment: {},
    workingDirectory: '/',
    readFile: async () => Buffer.from('security.protocol=SASL_PLAINTEXT\nsasl.mechanism=GSSAPI'),
    callHttp: async () => ({ status: 200, body }),
  }
  const admin = await AdminClient.open(context as AdminCliContext, { http: 'localhost:1', commandConfig: '/client' })
  const copy = () => cluster.settle(admin.metadataCopy({ after: undefined, secrets: false }))
  await copy()
  library.failure = EXPIRED
  await assert.rejects(copy(), { message: 'Kerberos: the ticket has expired' })
})

test("a command that a node without its keytab disconnects points to the node's log", async (t) => {
  const { cluster, client } = await kerberosRig(t)
  cluster.host(1).hasKeytabs = false
  const error = await cluster.settle(client.refresh([]).catch((error: unknown) => error))
  const attempt = { where: 'node-1', isConnected: false, usesTls: false, usesSasl: true, suggest: String }
  assert.match(String(explainClientError(error, attempt)), /Kerberos is unavailable: .* its keytab; its log says why$/)
})
