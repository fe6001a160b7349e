// `--bootstrap` alone, against nodes in this process. The `callHttp` of these tests reaches only those nodes' ports.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import type { Command } from 'commander'
import { IDENTITY_PATH } from '#node/admin/api-path.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { ClusterView } from '#kafka/broker/cluster-view.ts'
import { DescribeClusterHandler } from '#kafka/broker/handlers/describe-cluster.ts'
import { BrokerConnection } from '#clients/client/connection.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { NetError } from '#foundation/env/network.ts'
import { readSecretFile } from '#foundation/env/node/files/secret-file.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import type { ChronikOptions } from '#node/server/options.ts'
import { commands } from '../commands.ts'
import { createCommandRunner } from '../testing/run-command.ts'
import type { AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import type { HttpTarget } from '#commands/cli-common/connect/http-route.ts'
import { resolveHttpTarget } from '#commands/cli-common/connect/http-target.ts'
import { ApiVersionsHandler } from '#kafka/broker/handlers/api-versions.ts'
import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'

const LOCAL = { host: '127.0.0.1', port: 0 }

/** The commands that connect to no cluster, or only to one that they start. */
const WITHOUT_CLUSTER =
  /^(start|dev|secure|profile|completion|chaos|dump|version|backup (list|verify|delete|drill))( |$)/

/** For each command that uses only HTTP: its arguments, and output that can only come from a node's response. */
const HTTP_ONLY: Readonly<Record<string, readonly [string, RegExp]>> = {
  'schema register': ['a-value - --type avro', /version 1/],
  'schema list': ['', /a-value/],
  'schema show': ['a-value', /long/],
  'schema check': ['a-value - --type avro', /compatible/],
  'schema import': ['--from REGISTRY --dry-run', /1 already here/],
  'schema delete': ['a-value --yes', /deleted/],
  'cluster status': ['--json', /"nodeId":1/],
  'cluster what-if': ['--node 1', /offline/],
  'cluster wait': ['', /1 node up/],
  'cluster transfer-leader': ['missing 0', /missing/],
  'cluster drain': ['7', /node 7/],
  'cluster balance': ['--json', /^0 /],
  'cluster reassign': ['missing 0 --to 1', /missing/],
  'cluster reassignments': ['', /^0 /],
  'cluster remove': ['7 --dry-run', /7/],
  'cluster upgrade': ['--dry-run', /level/],
  'cluster scrub': ['--json', /^0 /],
  'cluster accept-loss': ['', /^0 /],
  'tier check': ['', /store/],
  top: ['--once --json', /^0 [^]*"producers"/],
  'tier claim': ['--yes', /store/],
  'webhook list': ['--json', /^0 /],
  'webhook set': ['missing --scheme standard --generate', /missing/],
  'webhook rotate': ['missing --generate', /missing/],
  'webhook remove': ['missing', /missing/],
  'iceberg status': ['--json', /^0 /],
  'iceberg drop': ['missing --yes', /missing/],
}

async function leafCommands(): Promise<Map<string, Command>> {
  const leaves = new Map<string, Command>()
  const add = (name: string, command: Command): void => {
    if (command.commands.length === 0 || command.options.length > 0) leaves.set(name, command)
    for (const child of command.commands) add(`${name} ${child.name()}`, child)
  }
  for (const { name, load } of commands) add(name, (await load()).command())
  return leaves
}

async function start(t: TestContext, options: ChronikOptions = {}): Promise<Chronik> {
  const node = await Chronik.start({ http: LOCAL, ...options })
  t.after(() => node.stop())
  return node
}

/** Runs commands at `node`. `leadsTo` maps the addresses that are reachable over HTTP to the node behind each. */
function shell(node: Chronik, leadsTo: Readonly<Record<string, Chronik>> = { [hostPort(node.http ?? LOCAL)]: node }) {
  const calls: { readonly path: string; readonly authorization: string | undefined; readonly isTls: boolean }[] = []
  const send: typeof callHttp = (address, call) => {
    calls.push({ path: call.path, authorization: call.headers?.['authorization'], isTls: call.tls !== undefined })
    const port = leadsTo[hostPort(address)]?.http?.port
    if (port === undefined) return Promise.reject(new NetError('ECONNREFUSED', 'refused'))
    return callHttp({ ...LOCAL, port }, call)
  }
  const bootstrap = hostPort({ ...LOCAL, port: node.listeners[0]!.port })
  const run = async (line: string, environment = {}): Promise<string> => {
    calls.length = 0
    const setting = { environment, callHttp: send, input: ['"long"'] }
    const { code, out, said } = await createCommandRunner(bootstrap)(`${line} -b ${bootstrap}`, setting)
    return `${code} ${out}${said}`
  }
  const sentOnlyProbes = (): boolean =>
    calls.every((one) => one.path === IDENTITY_PATH && one.authorization === undefined)
  return { run, calls, sentOnlyProbes, bootstrap }
}

const quietContext = (): AdminCliContext => ({
  env: nodeEnv(),
  environment: {},
  workingDirectory: '/',
  callHttp,
  readSecret: readSecretFile,
  readFile: () => assert.fail('no file is read'),
  output: { isClosed: false, write: () => assert.fail('nothing is printed') },
  say: (text) => assert.fail(text),
})

function privateFile(t: TestContext, text: string): string {
  const path = join(temporaryFolder('discovery', t), 'file')
  writeFileSync(path, text, { mode: 0o600 })
  return path
}

test('every command that talks to a cluster takes --bootstrap, and needs no other address', async (t) => {
  const node = await start(t)
  const { run, calls } = shell(node)
  const httpOnly: string[] = []
  for (const [name, { options }] of await leafCommands()) {
    const bootstrap = options.find(({ long, short }) => long === '--bootstrap' && short === '-b')
    assert.equal(bootstrap === undefined, WITHOUT_CLUSTER.test(name), name)
    if (bootstrap === undefined) continue
    assert.ok(
      options.some(({ long }) => long === '--bootstrap-server'),
      name,
    )
    assert.ok(!options.some(({ long, mandatory }) => long === '--http' && mandatory), name)
    if (bootstrap.description.includes('HTTP')) httpOnly.push(name)
  }
  // The tests of the commands that use both protocols give them only the bootstrap servers.
  // So does test/integration/identity/command-line.test.ts, which has an identity provider.
  assert.deepEqual(httpOnly.toSorted(), [...Object.keys(HTTP_ONLY), 'login', 'logout', 'whoami'].toSorted())
  for (const [name, [args, expected]] of Object.entries(HTTP_ONLY)) {
    const result = await run(`${name} ${args.replace('REGISTRY', `http://${hostPort(node.http!)}/schema-registry`)}`)
    assert.match(result, expected, name)
    assert.ok(calls.length > 1 && calls[0]!.path === IDENTITY_PATH, `${name}: ${result}`)
  }
})

test('a published port is found, and an address that leads to another cluster gets only a probe', async (t) => {
  const listeners = [{ name: 'PLAINTEXT', ...LOCAL, advertisedHost: 'container.invalid' }]
  const [node, other] = [await start(t, { listeners, httpToken: 'the-token-of-this-test' }), await start(t)]
  const [local, withToken] = [hostPort(node.http!), `--token-file ${privateFile(t, 'the-token-of-this-test')}`]
  assert.match(await shell(node).run(`cluster status ${withToken}`), /^0 /)

  const taken = shell(node, { [local]: other, '127.0.0.1:1': node })
  for (const line of ['cluster remove 1 --yes', 'schema list']) {
    assert.match(await taken.run(`${line} ${withToken}`), /^1 .*a node of another cluster listens.*--http host:port/)
    assert.ok(taken.sentOnlyProbes())
  }
  assert.match(await taken.run(`cluster status ${withToken} --http 127.0.0.1:1`), /^0 /)
  assert.match(await taken.run(`cluster status ${withToken}`, { CHRONIK_CLUSTER_HTTP: '127.0.0.1:1' }), /^0 /)

  const remote = shell(node, { [`container.invalid:${node.http!.port}`]: node })
  assert.match(
    await remote.run(`cluster status ${withToken}`),
    /^1 .*the token would be sent unencrypted.*--http http:/,
  )
  assert.ok(remote.sentOnlyProbes())

  // The flag names the cluster, whatever the environment says.
  const both = shell(other, { [hostPort(other.http!)]: other, [local]: node })
  assert.match(await both.run('cluster status', { CHRONIK_CLUSTER_HTTP: local }), /^0 /)
  assert.match(await both.run('iceberg status missing', { CHRONIK_CLUSTER_HTTP: local }), /status --bootstrap [\d.:]+"/)
})

test('a password never takes a weaker transport than the Kafka connection gives it', async (t) => {
  const authority = new TestAuthority('authority')
  const { certificates, key } = authority.identity('node')
  const keystore = (prefix: string) => ({
    [`${prefix}ssl.keystore.type`]: 'PEM',
    [`${prefix}ssl.keystore.certificate.chain`]: Buffer.from(certificates).toString(),
    [`${prefix}ssl.keystore.key`]: Buffer.from(key).toString(),
  })
  const ca = privateFile(t, Buffer.from(authority.certificate).toString())
  const cases = [
    ['SASL_SSL', keystore(''), /^0 /],
    ['SASL_SSL', keystore('listener.name.sasl_ssl.'), /^1 .*Kafka connection uses TLS, but this port does not/],
    ['SASL_PLAINTEXT', {}, /^1 .*the password would be sent unencrypted.*--http http:\/\/127/],
  ] as const
  for (const [name, config, expected] of cases) {
    const listeners = [{ name, securityProtocol: name, ...LOCAL }]
    const node = await start(t, { listeners, config, firstUser: { name: 'admin', password: 'secret' } })
    const properties = `security.protocol=${name}\nssl.ca.location=${ca}\nsasl.mechanism=SCRAM-SHA-256\n`
    const access = `--command-config ${privateFile(t, `${properties}sasl.username=admin\nsasl.password=secret`)}`
    const { run, calls } = shell(node)
    for (const line of ['cluster status', 'schema list']) {
      assert.match(await run(`${line} ${access}`), expected)
      assert.ok(calls.every(({ isTls, authorization }) => isTls || authorization === undefined))
    }
    assert.match(await run(`cluster status ${access} --http http://${hostPort(node.http!)}`), /^0 /)
  }
})

test('after an unencrypted response, HTTPS carries a credential only to a host that the user has named', async (t) => {
  const node = await start(t, { listeners: [{ name: 'PLAINTEXT', ...LOCAL, advertisedHost: 'told.invalid' }] })
  const cluster = new Cluster(nodeEnv(), { bootstrap: node.listeners })
  t.after(() => cluster.close())
  // Only told.invalid responds, with the node's identity, and as if it had a valid certificate.
  const send: typeof callHttp = ({ host }, { tls: _tls, ...call }) =>
    host === 'told.invalid' ? callHttp(node.http!, call) : Promise.reject(new NetError('ECONNREFUSED', 'refused'))
  const locate = async (bootstrap: string) => {
    const access = { bootstrap, tokenFile: privateFile(t, 'token') }
    return (await resolveHttpTarget({ ...quietContext(), callHttp: send }, access, { cluster })).locate()
  }
  await assert.rejects(locate('own.invalid:1'), /the token is not sent.*--http https:\/\/told\.invalid/)
  assert.notEqual((await locate('told.invalid:1')).entry.tls, undefined)
})

test('a cluster without HTTP, and an address without a cluster, are named as the cause', async () => {
  const node = await Chronik.start()
  const { run, calls } = shell(node)
  try {
    assert.match(await run('cluster wait'), /^1 .*HTTP is off on every node/)
  } finally {
    await node.stop()
  }
  assert.match(await run('schema list'), /^1 .*nothing listens at.*--http host:port/)
  assert.deepEqual(calls, [])
})

test('a token in the environment does not go to another machine that --bootstrap names', async (t) => {
  const node = await start(t)
  const cluster = new Cluster(nodeEnv(), { bootstrap: node.listeners })
  t.after(() => cluster.close())
  const authorizationAt = async (bootstrap: string): Promise<string | undefined> => {
    const environment = { CHRONIK_BOOTSTRAP: 'own.invalid:1', CHRONIK_HTTP_TOKEN_FILE: privateFile(t, 'token') }
    const target = await resolveHttpTarget({ ...quietContext(), environment }, { bootstrap }, { cluster })
    return (await target.locate()).entry.headers?.['authorization']
  }
  assert.equal(await authorizationAt('own.invalid:1'), 'Bearer token')
  assert.equal(await authorizationAt('localhost:1'), 'Bearer token')
  assert.equal(await authorizationAt('other.invalid:1'), undefined)
})

test('a node with stale metadata still leads to the status, and older nodes and Apache Kafka are named as such', async (t) => {
  const { run, calls } = shell(await start(t))
  const stale = t.mock.getter(ClusterView.prototype, 'isStale', () => true)
  assert.match(await run('cluster status'), /^0 /)
  stale.mock.restore()
  const older = { errorCode: 0, clusterId: 'c', brokers: [] }
  t.mock.method(DescribeClusterHandler.prototype, 'handle', () => older)
  assert.match(await run('cluster status'), /^1 .*runs an older version.*--http host:port/)
  t.mock.getter(BrokerConnection.prototype, 'isChronik', () => false)
  assert.match(await run('schema list'), /^1 .*is a Kafka broker, but not a Chronik node/)
  assert.deepEqual(calls, [])
})

test('a cluster below level 36 shows its status and can be upgraded, and is otherwise refused', async (t) => {
  const { run } = shell(await start(t))
  // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
  const { handle } = ApiVersionsHandler.prototype
  const unfinalized: typeof handle = function (this: ApiVersionsHandler, context, request) {
    const finalizedFeatures = [{ name: CHRONIK_FEATURE_NAME, minVersionLevel: 35, maxVersionLevel: 35 }]
    return { ...handle.call(this, context, request), finalizedFeatures }
  }
  t.mock.method(ApiVersionsHandler.prototype, 'handle', unfinalized)
  assert.match(await run('cluster status'), /^0 /)
  assert.match(await run('cluster upgrade'), /^0 /)
  for (const line of ['topic list', 'topic create a', 'group list']) {
    assert.match(await run(line), /^1 chronik: \S+ the cluster is at feature level 35, .* "chronik cluster upgrade"/)
  }
})

test('the default addresses stand in for default bootstrap servers that are down, but never for nodes that were found', async (t) => {
  const node = await start(t)
  const real = quietContext()
  let isUp = false
  // The default bootstrap address leads to this test's node, or nowhere.
  const connect: typeof real.env.network.connect = (_, how) =>
    isUp ? real.env.network.connect(node.listeners[0]!, how) : Promise.reject(new NetError('ECONNREFUSED', 'refused'))
  const env = { ...real.env, network: { ...real.env.network, connect } }
  const world = { ...real, env, environment: { CHRONIK_BOOTSTRAP: 'localhost:9092' } }
  const portOf = async ({ locate }: HttpTarget) => (await locate()).addresses[0]?.port
  assert.equal(await portOf(await resolveHttpTarget(world, {})), 6092)
  const typed = await resolveHttpTarget(world, { bootstrap: 'localhost:9092', prefersBootstrap: true })
  await assert.rejects(portOf(typed), /--http host:port/)
  const found = await resolveHttpTarget(world, {})
  for (isUp of [true, false]) assert.equal(await portOf(found), node.http?.port)
})
