// Tests the settings table: unambiguous names, precedence, and errors that name the problem, its source and the likely intent.

import assert from 'node:assert/strict'
import { describe, test } from 'node:test'
import { parse } from 'smol-toml'
import { Failure } from '#foundation/base/failure.ts'
import { mergeSettings, type SettingSources } from './merge-settings.ts'
import { startOptionsFromSettings } from './start.ts'
import { settings } from './options.ts'

const given = (some: Partial<SettingSources>) =>
  mergeSettings({ flags: {}, sets: [], environment: {}, file: undefined, ...some })
const start = (some: Partial<SettingSources>) => startOptionsFromSettings(given(some))
const toml = (text: string): Partial<SettingSources> => ({ file: { name: 'chronik.toml', content: parse(text) } })
const listeners = (kafka: string[], advertised: string[] = []) =>
  start({ flags: { '--kafka': kafka, '--advertised-kafka': advertised } }).listeners

/** Asserts that the action throws a usage error (exit code 2) with this message. */
function refused(action: () => unknown, message: RegExp): void {
  assert.throws(action, (error) => {
    assert.ok(error instanceof Failure, String(error))
    assert.equal(error.exitCode, 2)
    assert.match(error.message, message)
    return true
  })
}

test('every setting has its own environment variable, and every flag its own name', () => {
  const environments = settings.map(({ environment }) => environment)
  assert.equal(new Set(environments).size, environments.length)
  const flags = settings.flatMap(({ flag }) => (flag === undefined ? [] : [flag.name]))
  assert.equal(new Set(flags).size, 17)
})

test('by default a node binds the standard ports on loopback', () => {
  const options = start({})
  assert.deepEqual(options.listeners, [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 9092 }])
  assert.deepEqual(options.http, { host: '127.0.0.1', port: 6092 })
  assert.deepEqual([options.nodeId, options.dataDir], [1, 'chronik-data'])
  assert.deepEqual(options.config, {})
  assert.deepEqual([options.cluster, options.rack], [undefined, undefined])
  assert.deepEqual(options.log, { level: 'info', json: false })
})

describe('precedence', () => {
  const file = toml('num.partitions = 2\n[log.retention]\nms = 5\n').file
  const environment = { CHRONIK_NUM_PARTITIONS: '3', CHRONIK_NODE_ID: '7', OTHER: 'x' }

  test('the file overrides the defaults, and nested tables are dotted names', () => {
    assert.deepEqual(start({ file }).config, { 'num.partitions': '2', 'log.retention.ms': '5' })
  })
  test('the environment overrides the file', () => {
    const options = start({ file, environment })
    assert.equal(options.config['num.partitions'], '3')
    assert.equal(options.nodeId, 7)
  })
  test('flags override the environment', () => {
    const sets = ['num.partitions=4']
    const options = start({ file, environment, sets, flags: { '--node-id': ['8'] } })
    assert.equal(options.config['num.partitions'], '4')
    assert.equal(options.nodeId, 8)
  })
})

describe('the file', () => {
  test('takes text, numbers, booleans and lists', () => {
    const options = start(
      toml(`
http = "off"
listeners = ["A://127.0.0.1:1", "B://127.0.0.1:2"]
auto.create.topics.enable = false
`),
    )
    assert.equal(options.http, undefined)
    assert.deepEqual(
      options.listeners.map(({ name }) => name),
      ['A', 'B'],
    )
    assert.equal(options.config['auto.create.topics.enable'], 'false')
  })
  test('rejects an unknown name, with its location and the nearest known name', () => {
    refused(() => given(toml('num.partition = 1')), /chronik\.toml: num\.partition.*num\.partitions\?/)
    refused(() => given(toml('retention.ms = 1')), /did you mean log\.retention\.ms\?/)
    refused(() => given(toml('zzz = 1')), /docs\/reference\/configuration\.md/)
    refused(() => given(toml('node.id = 1979-05-27')), /chronik\.toml: node\.id: give it as text/)
    refused(() => given({ file: { name: 'x', content: 3 } }), /not a table/)
  })
})

describe('the environment', () => {
  test('rejects unknown variables', () => {
    refused(() => given({ environment: { CHRONIK_NODE_IT: '1' } }), /CHRONIK_NODE_ID\?/)
    refused(() => given({ environment: { CHRONIK_LOG_DIRS: 'x' } }), /the variable for log.dirs is CHRONIK_DATA_DIR/)
  })
  test('ignores the variables that Kubernetes adds for a service named chronik', () => {
    const environment = {
      CHRONIK_SERVICE_HOST: '10.0.0.1',
      CHRONIK_SERVICE_PORT_KAFKA: '9092',
      CHRONIK_PORT: 'tcp://10.0.0.1:9092',
      CHRONIK_PORT_9092_TCP_ADDR: '10.0.0.1',
      CHRONIK_0_SERVICE_PORT: '9092',
    }
    assert.equal(given({ environment }).size, 0)
  })
})

describe('values', () => {
  test('invalid values are rejected in every source, even if another source overrides them', () => {
    refused(() => given({ flags: { '--node-id': ['x'] } }), /--node-id: .*whole number, such as 1$/)
    const environment = { CHRONIK_NODE_ID: '-1' }
    refused(() => given({ environment, flags: { '--node-id': ['1'] } }), /CHRONIK_NODE_ID: .*at least 0/)
    refused(() => given({ sets: ['log.cleanup.policy=shrink'] }), /--set log\.cleanup\.policy: .*shrink/)
  })
  test('a setting can apply to a single listener', () => {
    const environment = { CHRONIK_LISTENER_NAME_MY_LAN_SSL_CLIENT_AUTH: 'required' }
    const sets = ['listener.name.wan.ssl.client.auth=requested']
    assert.deepEqual(start({ environment, sets }).config, {
      'listener.name.my_lan.ssl.client.auth': 'required',
      'listener.name.wan.ssl.client.auth': 'requested',
    })
    refused(() => given({ sets: ['listener.name.wan.ssl.client.auth=yes'] }), /must be one of/)
    refused(() => given({ sets: ['listener.name.wan.num.partitions=1'] }), /for the whole node/)
  })
  test('a source may set a value only once', () => {
    refused(() => given({ flags: { '--node-id': ['1', '2'] } }), /given twice/)
    refused(() => given({ flags: { '--node-id': ['1'] }, sets: ['node.id=1'] }), /given twice/)
    refused(() => given({ sets: ['num.partitions=1', 'num.partitions=2'] }), /given twice/)
    refused(() => given({ sets: ['num.partitions'] }), /name=value/)
    refused(() => given({ sets: ['num.prtitions=1'] }), /did you mean num\.partitions\?/)
  })
})

describe('listeners', () => {
  test('several, by name, each with its own advertised address', () => {
    const bound = listeners(
      ['127.0.0.1:1', 'lan://0.0.0.0:2', 'V6://[::1]:3'],
      ['LAN://chronik.example:29092', 'V6://host'],
    )
    assert.deepEqual(bound, [
      { name: 'PLAINTEXT', host: '127.0.0.1', port: 1 },
      { name: 'LAN', host: '0.0.0.0', port: 2, advertisedHost: 'chronik.example', advertisedPort: 29_092 },
      { name: 'V6', host: '::1', port: 3, advertisedHost: 'host' },
    ])
  })
  test("a listener's protocol comes from the map, or else from its name", () => {
    const protocols = (map: string) =>
      start({
        flags: { '--kafka': ['127.0.0.1:1', 'SSL://127.0.0.1:2', 'LAN://127.0.0.1:3'] },
        sets: [`listener.security.protocol.map=${map}`],
      }).listeners.map(({ securityProtocol }) => securityProtocol)
    refused(() => protocols(''), /listener LAN has no security protocol/)
    assert.deepEqual(protocols('LAN:PLAINTEXT'), [undefined, 'SSL', undefined])
    assert.deepEqual(protocols('lan:ssl, SSL:PLAINTEXT'), [undefined, 'PLAINTEXT', 'SSL'])
    refused(() => protocols('LAN:TLS'), /"LAN:TLS" names no protocol; write NAME:PROTOCOL/)
  })
  test('the port base shifts the ports that are not set explicitly', () => {
    const options = start({ flags: { '--port-base': ['19000'] } })
    assert.deepEqual([options.listeners[0]?.port, options.http?.port], [19_000, 19_001])
    const both = start({ flags: { '--port-base': ['19000'], '--http': ['127.0.0.1:1'] } })
    assert.deepEqual([both.listeners[0]?.port, both.http?.port], [19_000, 1])
  })
  test('refusals say what to do', () => {
    refused(() => listeners(['0.0.0.0:1']), /--advertised-kafka PLAINTEXT:\/\/host:port/)
    refused(() => listeners(['127.0.0.1:1'], ['0.0.0.0:1']), /clients cannot connect/)
    refused(() => listeners(['127.0.0.1:1', '127.0.0.1:2']), /two listeners are named PLAINTEXT/)
    refused(() => listeners(['127.0.0.1:1'], ['LAN://a:1']), /no listener LAN; the listeners are PLAINTEXT/)
    refused(() => listeners([':9092']), /set an advertised address/)
    refused(() => listeners(['127.0.0.1']), /no port/)
    refused(() => listeners(['9092']), /9092 is a port without a host; .*127\.0\.0\.1:9092/)
    refused(() => listeners(['127.0.0.1:65536']), /65536 is not a valid port/)
    refused(() => listeners(['::1:9092']), /not an address/)
    refused(() => listeners(['a/b:1']), /not an address/)
    refused(() => listeners(['']), /not an address/)
    refused(() => listeners(['1A://h:1']), /not a valid listener name/)
  })
})

describe('a cluster', () => {
  const peers = '1@127.0.0.1:9192, 2@localhost:9193,3@[::1]:9194'
  const nodes = [
    { nodeId: 1, host: '127.0.0.1', port: 9192 },
    { nodeId: 2, host: 'localhost', port: 9193 },
    { nodeId: 3, host: '::1', port: 9194 },
  ]
  test('from flags; without --raft a node listens on its own address in the peer list', () => {
    const flags = { '--node-id': ['2'], '--peers': [peers], '--rack': ['a'] }
    const options = start({ flags })
    const raft = { host: 'localhost', port: 9193 }
    assert.deepEqual(options.cluster, { raft, peers: nodes, secretFile: undefined, lostDirectory: undefined })
    assert.deepEqual([options.rack, options.config], ['a', {}])
    const wide = start({ flags: { ...flags, '--raft': ['0.0.0.0:9193'] } })
    assert.deepEqual(wide.cluster?.raft, { host: '0.0.0.0', port: 9193 })
  })
  test('from the environment and the file', () => {
    const environment = { CHRONIK_PEERS: peers, CHRONIK_CLUSTER_SECRET_FILE: 's', CHRONIK_RACK: 'r' }
    const options = start({ environment })
    assert.deepEqual(options.cluster?.peers, nodes)
    assert.deepEqual([options.cluster?.secretFile, options.rack], ['s', 'r'])
    const file = toml(`
raft = "127.0.0.1:9192"
peers = ["1@127.0.0.1:9192", "2@localhost:9193", "3@[::1]:9194"]
cluster.secret.file = "secret"
broker.rack = "r"
`)
    assert.deepEqual(start(file).cluster, {
      raft: { host: '127.0.0.1', port: 9192 },
      peers: nodes,
      secretFile: 'secret',
      lostDirectory: undefined,
    })
    assert.equal(start(file).rack, 'r')
  })
  test('a joining node has no id, and listens for Raft on its Kafka host by default', () => {
    const { nodeId, cluster } = start({ flags: { '--join': ['a:1, b:2'], '--kafka': ['10.0.0.4:9092'] } })
    assert.equal(nodeId, undefined)
    assert.deepEqual(cluster?.raft, { host: '10.0.0.4', port: 9192 })
    assert.deepEqual(cluster.join, [
      { host: 'a', port: 1 },
      { host: 'b', port: 2 },
    ])
  })
  test('refusals say what to do', () => {
    const flags = (some: Record<string, string>) => () =>
      start({ flags: Object.fromEntries(Object.entries(some).map(([k, v]) => [k, [v]])) })
    refused(flags({ '--join': 'a' }), /--join: a has no port/)
    refused(flags({ '--cluster-secret-file': 'x' }), /--cluster-secret-file: .*--peers 1@.*--join.*--raft/)
    refused(flags({ '--peers': peers, '--node-id': '4' }), /--peers: .*id 4.*not in the list/)
    refused(flags({ '--peers': '127.0.0.1:9192' }), /is not a valid peer; .* list of id@host:port/)
    refused(flags({ '--peers': '1@a:1,' }), /"" is not a valid peer/)
    refused(flags({ '--peers': '1@a' }), /a has no port/)
    refused(flags({ '--peers': '1@a:1', '--raft': 'a' }), /--raft: a has no port/)
  })
})

test("a workload identity's token file is the platform's, unless a setting names another", () => {
  for (const [identity, key, variable] of [
    ['chronik.azure.client.id=client', 'chronik.azure.federated.token.file', 'AZURE_FEDERATED_TOKEN_FILE'],
    ['chronik.s3.role.arn=arn:role', 'chronik.s3.web.identity.token.file', 'AWS_WEB_IDENTITY_TOKEN_FILE'],
  ] as const) {
    const tokenFile = (path: string, sources: Partial<SettingSources> = {}) =>
      given({ sets: [identity], environment: { [variable]: path }, ...sources }).get(key)?.text
    assert.equal(tokenFile('/mounted'), '/mounted')
    assert.equal(tokenFile('/mounted', toml(`${key} = "/configured"`)), '/configured')
    assert.equal(tokenFile('/mounted', { sets: [] }), undefined)
    assert.deepEqual([tokenFile(''), tokenFile('relative')], [undefined, undefined])
  }
})
