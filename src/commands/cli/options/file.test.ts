// Tests reading config files, both TOML and Kafka's server.properties, as users write and save them.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Failure } from '#foundation/base/failure.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { type ConfigFile, readConfigFile } from './file.ts'
import { mergeSettings } from './merge-settings.ts'
import { type StartOptions, startOptionsFromSettings } from './start.ts'

const folder = temporaryFolder('file')

async function read(name: string, content: string | Uint8Array): Promise<ConfigFile> {
  writeFileSync(join(folder, name), content)
  return readConfigFile(join(folder, name), nodeEnv().disk)
}

const optionsOf = (file: ConfigFile): StartOptions =>
  startOptionsFromSettings(mergeSettings({ flags: {}, sets: [], environment: {}, file }))

async function refused(name: string, content: string | Uint8Array, message: RegExp): Promise<void> {
  const options = read(name, content).then(optionsOf)
  await assert.rejects(options, (error) => {
    assert.ok(error instanceof Failure, String(error))
    assert.equal(error.exitCode, 2)
    assert.match(error.message, message)
    return true
  })
}

/** Returns the text in each of the encodings and line endings that editors produce. */
function savings(text: string): Record<string, Uint8Array> {
  const windows = text.replaceAll('\n', '\r\n')
  return {
    plain: Buffer.from(text),
    Windows: Buffer.from(windows),
    'UTF-8 with a mark': Buffer.from(`\ufeff${windows}`),
    'UTF-16': Buffer.from(`\ufeff${windows}`, 'utf16le'),
    'UTF-16, big end first': Buffer.from(`\ufeff${windows}`, 'utf16le').swap16(),
    'without a last line end': Buffer.from(text.trimEnd()),
  }
}

/** Kafka 4.3's config/server.properties, with all but one comment removed. */
const KAFKAS = `# The role of this server. Setting this puts us in KRaft mode
process.roles=broker,controller
node.id=1
controller.quorum.bootstrap.servers=localhost:9093
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
inter.broker.listener.name=PLAINTEXT
advertised.listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL
num.network.threads=3
num.io.threads=8
socket.send.buffer.bytes=102400
socket.receive.buffer.bytes=102400
socket.request.max.bytes=104857600
log.dirs=/data/kraft-combined-logs
num.partitions=1
num.recovery.threads.per.data.dir=1
offsets.topic.replication.factor=1
share.coordinator.state.topic.replication.factor=1
share.coordinator.state.topic.min.isr=1
transaction.state.log.replication.factor=1
transaction.state.log.min.isr=1
#log.flush.interval.messages=10000
log.retention.hours=168
log.segment.bytes=1073741824
log.retention.check.interval.ms=300000
`

describe('server.properties', () => {
  test("Kafka's stock file starts a node, which reports the configs that it ignored", async () => {
    for (const [how, bytes] of Object.entries(savings(KAFKAS))) {
      const file = await read('server.properties', bytes)
      const options = optionsOf(file)
      assert.deepEqual(
        options.listeners,
        [
          {
            name: 'PLAINTEXT',
            host: '0.0.0.0',
            port: 9092,
            dualStack: true,
            advertisedHost: 'localhost',
            advertisedPort: 9092,
          },
        ],
        how,
      )
      assert.deepEqual([options.nodeId, options.cluster], [1, undefined])
      assert.equal(options.dataDir, '/data/kraft-combined-logs')
      assert.equal(options.config['log.retention.hours'], '168')
      assert.equal(file.notes.length, 4)
      assert.match(file.notes[0] ?? '', /^num\.network\.threads, num\.io\.threads, .*: a node uses one event loop/)
    }
  })

  test('old names, several controllers, and settings of this node', async () => {
    const text = `
broker.id=2
log.dir=/data
process.roles=broker,controller
controller.quorum.voters=1@a:9093,2@b:9093,3@c:9093
zookeeper.connect=a:2181
cluster.secret.file=secret
http.api=all
num.partitions=3
num.partitions=4
`
    const file = await read('server.properties', text)
    const options = optionsOf(file)
    assert.deepEqual([options.nodeId, options.dataDir, options.httpApi], [2, '/data', 'all'])
    assert.deepEqual(
      options.cluster?.peers?.map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`),
      ['1@a:9093', '2@b:9093', '3@c:9093'],
    )
    assert.equal(options.config['num.partitions'], '4')
    assert.match(file.notes.join('\n'), /num\.partitions \(line 9\): .*last value is used/)
    assert.match(file.notes.join('\n'), /zookeeper\.connect: Kafka removed this setting/)
  })

  test('a security config that cannot be enforced prevents startup', async () => {
    const name = 'server.properties'
    await refused(name, 'authorizer.class.name=x.Y', /authorizer.*x\.Y.*set it to org\.apache/)
    await refused(name, 'super.users=admin', /super\.users: .*written as User:name/)
    await refused(name, 'config.providers=file', /config\.providers .*write the values themselves/)
    const fine = await read(name, 'authorizer.class.name=\nconfig.providers=')
    assert.deepEqual([fine.content, fine.notes], [{}, []])
  })

  test('ACLs are enabled as in Kafka', async () => {
    const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'
    const text = `authorizer.class.name=${authorizer}\nsuper.users=User:admin;User:CN=a,O=b`
    const { config } = optionsOf(await read('server.properties', text))
    assert.deepEqual(config, { 'authorizer.class.name': authorizer, 'super.users': 'User:admin;User:CN=a,O=b' })
  })

  test('listeners use TLS as the file specifies', async () => {
    const text = `
listeners=IN://h:1,OUT://h:2,SSL://h:3,CONTROLLER://:4
controller.listener.names=CONTROLLER
listener.security.protocol.map=IN:PLAINTEXT,OUT:SSL,CONTROLLER:SSL,SSL:SSL
ssl.keystore.location=/etc/node.p12
listener.name.out.ssl.client.auth=required
ssl.protocol=TLSv1.3
`
    const file = await read('server.properties', text)
    const { listeners, config } = optionsOf(file)
    assert.deepEqual(
      listeners.map(({ name, securityProtocol }) => [name, securityProtocol]),
      [
        ['IN', undefined],
        ['OUT', 'SSL'],
        ['SSL', 'SSL'],
      ],
    )
    assert.deepEqual(config, {
      'ssl.keystore.location': '/etc/node.p12',
      'listener.name.out.ssl.client.auth': 'required',
      'chronik.cluster.encryption': 'required',
    })
    assert.match(file.notes.join('\n'), /ssl\.protocol: this setting tunes Java's TLS/)
    await refused('server.properties', 'ssl.cipher.suites=x', /can not be enforced.*Node\.js/)
  })

  test('errors are reported with their location', async () => {
    const name = 'server.properties'
    await refused(name, 'log.retntion.hours=5', /log\.retntion\.hours: .*log\.retention\.hours\?/)
    await refused(name, 'log.retention.hours=7d', /log\.retention\.hours: .* 7d: .*number; write 168/)
    await refused(name, 'log.dirs=/a,/b', /log\.dirs: .*\/a,\/b.*one data directory/)
    await refused(name, 'a=\\u12', /server\.properties: line 1: \\u needs four/)
    await refused(name, 'controller.quorum.bootstrap.servers=a:1,b:1', /peers=1@a:1,2@b:1/)
    const queued = await read(name, 'queued.max.requests=500')
    assert.deepEqual(queued.content, {})
    assert.match(queued.notes[0] ?? '', /^queued\.max\.requests: .*per connection/)
    const foreign = await read(name, 'confluent.balancer.enable=true')
    assert.match(foreign.notes[0] ?? '', /confluent\.balancer\.enable: neither Kafka/)
  })

  test('is recognized under another file name', async () => {
    assert.equal(optionsOf(await read('kafka.conf', KAFKAS)).nodeId, 1)
    for (const name of ['server.PROPERTIES', 'server.properties.prod', 'server.properties-old']) {
      assert.equal(optionsOf(await read(name, 'broker.rack=a')).rack, 'a', name)
    }
    assert.equal(optionsOf(await read('server.properties.toml', 'broker.rack="a"')).rack, 'a')
  })

  test('is read as Latin-1, as Java writes it', async () => {
    const file = await read('a.properties', Buffer.from('# für\nbroker.rack=Köln', 'latin1'))
    assert.equal(optionsOf(file).rack, 'Köln')
  })
})

describe('TOML', () => {
  test('a name may have a value and also be a prefix of other names, as documented', async () => {
    const text = `
http = "0.0.0.0:6092"
http.api = "all"
max.connections = 100
max.connections.per.ip = 10
`
    for (const [how, bytes] of Object.entries(savings(text))) {
      const options = optionsOf(await read('chronik.toml', bytes))
      assert.deepEqual([options.http?.host, options.httpApi], ['0.0.0.0', 'all'], how)
      const { config } = options
      assert.deepEqual(config, { 'max.connections': '100', 'max.connections.per.ip': '10' }, how)
    }
  })

  test('errors are reported with their location and a suggested fix', async () => {
    const name = 'chronik.toml'
    await refused(name, 'num.partitions = 1\nnum.partitions = 2', /:2:1: num\.partitions is given/)
    await refused(name, 'http = "off"\nhttp.api = x', /:2:14: x is not valid.*http\.api = 'x'/)
    await refused(name, 'broker.rack = “a”', /“a” is not valid.*straight quotes.*broker\.rack = 'a'/)
    await refused(name, 'log.dirs = "C:\\data"', /log\.dirs = 'C:\\data'/)
    await refused(name, 'node.id = 01', /without a leading zero/)
    await refused(name, 'http = 6092', /6092 is a port .*127\.0\.0\.1:6092/)
    await refused(name, 'http = ""', /http: is empty; give host:port/)
    await refused(name, 'num.io.threads = 8', /num\.io\.threads: .*not supported: .*event loop/)
    await refused(name, 'node.id = 1.5', /chronik\.toml: node\.id: .* 1\.5: .*whole number/)
    await refused(name, Buffer.from('# für', 'latin1'), /:1: this is not UTF-8 text; save the file as UTF-8/)
    await refused(name, '[node]\nid = "x"', /chronik\.toml: node\.id: Invalid value x: .*such as 1$/)
  })
})
