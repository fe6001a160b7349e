// A table of container environments, and the options that a node starts with, or the reasons for which it refuses.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Failure } from '#foundation/base/failure.ts'
import { checkOptions } from '#node/server/options.ts'
import type { ParsedConfigFile } from '../file.ts'
import { parseProperties } from '#commands/cli-common/properties.ts'
import { gatherStartSettings } from '../start-settings.ts'
import { startOptionsFromSettings } from '../start.ts'
import { FORMATTED_USERS_FILE } from './scram-arguments.ts'

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'
const VOTERS = 'KAFKA_CONTROLLER_QUORUM_VOTERS=0@a:9093,1@b:9093,2@c:9093'
const SASL = 'KAFKA_ADVERTISED_LISTENERS=SASL_PLAINTEXT://h:1'

interface Setup {
  readonly files?: Readonly<Record<string, string>>
  readonly file?: ParsedConfigFile
}

/** `variables` are separated by ` | `. */
async function start(variables: string, { files = {}, file }: Setup = {}) {
  const pairs = variables.split(' | ').map((pair) => pair.split(/=([^]*)/, 2) as [string, string])
  const environment = { CHRONIK_KAFKA_ENV: 'true', ...Object.fromEntries(pairs) }
  const said: string[] = []
  const say = (text: string): void => void said.push(text)
  const world = {
    hostName: 'box',
    hostAddress: () => '10.0.0.7',
    inContainer: true,
    readText: async (path: string) => files[path],
    say,
  }
  const { merged, kafka, isHttpPortOptional } = await gatherStartSettings(
    { flags: {}, sets: [], environment, file },
    world,
  )
  const options = startOptionsFromSettings(merged, true)
  checkOptions({ listeners: options.listeners, config: options.config })
  const listeners = options.listeners.map(
    ({ name, host, port, advertisedHost = host, advertisedPort = port, securityProtocol = '' }) =>
      `${name} ${host}:${port} ${advertisedHost}:${advertisedPort} ${securityProtocol}`.trim(),
  )
  const plain = [...(kafka?.plainUsers ?? [])].map(
    ([name, users]) => `${name} ${users.map(({ user, password }) => `${user}:${password}`).join()}`,
  )
  return { ...options, ...kafka, isHttpPortOptional, listeners, plain, said: said.join('\n') }
}

async function refusal(variables: string, setup?: Setup): Promise<string> {
  const error = await start(variables, setup).then(
    () => assert.fail(`${variables} was accepted`),
    (thrown: unknown) => thrown,
  )
  assert.ok(error instanceof Failure && error.exitCode === 2, String(error))
  return error.message
}

test('listeners are derived as the images derive them', async () => {
  const table: readonly (readonly [string, ...string[]])[] = [
    ['', 'PLAINTEXT 0.0.0.0:9092 localhost:9092'],
    [
      'KAFKA_PORT=tcp://10.0.0.1:9092 | KAFKA_PORT_9092_TCP_PORT=9092 | KAFKA_SSL_SERVICE_HOST=x',
      'PLAINTEXT 0.0.0.0:9092 localhost:9092',
    ],
    ['KAFKA_ADVERTISED_LISTENERS=IN://kafka:1, out://localhost:2', 'IN 0.0.0.0:1 kafka:1', 'OUT 0.0.0.0:2 localhost:2'],
    [
      'KAFKA_CFG_LISTENERS=PLAINTEXT://:1,CONTROLLER://:2 | KAFKA_CFG_ADVERTISED_LISTENERS=PLAINTEXT://:3',
      'PLAINTEXT 0.0.0.0:1 box:3',
    ],
    [
      'KAFKA_LISTENERS=A://:1,b://:2,C://[::]:3 | KAFKA_CONTROLLER_LISTENER_NAMES=B',
      'A 0.0.0.0:1 box:1',
      'C :::3 box:3',
    ],
    [
      'KAFKA_LISTENERS=tcp://h:1 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=TCP:SASL_PLAINTEXT',
      'TCP h:1 h:1 SASL_PLAINTEXT',
    ],
    ['KAFKA_ADVERTISED_HOST_NAME=h', 'PLAINTEXT 0.0.0.0:9092 h:9092'],
    ['KAFKA_ADVERTISED_HOST_NAME=h | KAFKA_ADVERTISED_PORT=2 | KAFKA_PORT=1', 'PLAINTEXT 0.0.0.0:1 h:2'],
    ['KAFKA_ADVERTISED_HOST_NAME=h | KAFKA_LISTENERS=PLAINTEXT://:1', 'PLAINTEXT 0.0.0.0:1 h:1'],
    ['KAFKA_ADVERTISED_HOST_NAME=h | KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://i:1', 'PLAINTEXT 0.0.0.0:1 i:1'],
    ['KAFKA_ADVERTISED_LISTENERS=A://a:1 | CHRONIK_KAFKA=127.0.0.1:2', 'PLAINTEXT 127.0.0.1:2 127.0.0.1:2'],
    [
      'KAFKA_ADVERTISED_LISTENERS=A://a:1 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_PLAINTEXT',
      'A 0.0.0.0:1 a:1 SASL_PLAINTEXT',
    ],
  ]
  for (const [variables, ...listeners] of table)
    assert.deepEqual((await start(variables)).listeners, listeners, variables)
})

test('underscores stand for dots, underscores and hyphens, also in the names of listeners', async () => {
  const listeners =
    'KAFKA_ADVERTISED_LISTENERS=MY_NET://h:1,TC-0://h:2 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=MY_NET:SASL_PLAINTEXT,TC-0:SASL_PLAINTEXT'
  for (const [variable, prefix] of [
    ['MY__NET_SCRAM___SHA___256', 'my_net.scram-sha-256'],
    ['MY_NET_SCRAM_SHA_256', 'my_net.scram-sha-256'],
    ['MY_NET_SCRAM-SHA-512', 'my_net.scram-sha-512'],
    ['TC___0', 'tc-0'],
  ]) {
    const { config } = await start(`${listeners} | KAFKA_LISTENER_NAME_${variable}_CONNECTIONS_MAX_REAUTH_MS=5`)
    assert.deepEqual(config, { [`listener.name.${prefix}.connections.max.reauth.ms`]: '5' })
  }
})

test('the file loses to KAFKA_, that to KAFKA_CFG_, and that to CHRONIK_', async () => {
  const settings = { 'node.id': 5, 'num.partitions': 5, 'broker.rack': 'r', listeners: 'PLAINTEXT://127.0.0.1:5' }
  const lines = Object.entries(settings).map((pair) => pair.join('='))
  for (const file of [
    { name: 'chronik.toml', content: settings },
    { name: 'server.properties', properties: parseProperties(lines.join('\n')) },
  ]) {
    const partitions = async (variables: string) => (await start(variables, { file })).config['num.partitions']
    assert.equal(await partitions('KAFKA_NUM_PARTITIONS='), '5')
    assert.equal(await partitions('KAFKA_NUM_PARTITIONS=1'), '1')
    assert.equal(await partitions('KAFKA_NUM_PARTITIONS=1 | KAFKA_CFG_NUM_PARTITIONS=2'), '2')
    assert.equal(await partitions('CHRONIK_NUM_PARTITIONS=3 | KAFKA_CFG_NUM_PARTITIONS=2'), '3')
    const { nodeId, rack, listeners } = await start('KAFKA_BROKER_ID=0', { file })
    assert.deepEqual([nodeId, rack, listeners], [0, 'r', ['PLAINTEXT 127.0.0.1:5 127.0.0.1:5']])
    assert.deepEqual((await start('KAFKA_ADVERTISED_HOST_NAME=h', { file })).listeners, ['PLAINTEXT 127.0.0.1:5 h:5'])
  }
  const secured = { name: 'chronik.toml', content: { listeners: 'SASL_PLAINTEXT://h:5' } }
  assert.match((await start('KAFKA_PORT=1', { file: secured })).listeners.join(), /^SASL_PLAINTEXT h:5/)
})

test('what has no effect is named with its reason', async () => {
  const { said, nodeId, config } = await start(
    'KAFKA_BROKER_ID=-1 | KAFKA_ZOOKEEPER_CONNECT=z:1 | KAFKA_HEAP_OPTS=-Xmx1g | CLUSTER_ID=x | KAFKA_NUM_IO_THREADS=2 | ' +
      'KAFKA_CLIENT_PASSWORDS=p | ' +
      'KAFKA_AUTO_CREATE_TOPICS_ENABLED=true | KAFKA_AUTHORIZER_CLASS_NAME=kafka.security.authorizer.AclAuthorizer',
  )
  assert.equal(nodeId, 1)
  assert.match(config['authorizer.class.name'] ?? '', /StandardAuthorizer$/)
  for (const note of [
    /cluster of its own/,
    /KAFKA_CLIENT_PASSWORDS: no listener uses SASL/,
    /KAFKA_HEAP_OPTS: there is no JVM/,
    /CLUSTER_ID: .*own id/,
    /KAFKA_NUM_IO_THREADS: .*event loop/,
    /_ENABLED: .*did you mean auto\.create\.topics\.enable\?/,
  ]) {
    assert.match(said, note)
  }
})

test('data is stored on the mounted volume, unless a directory is given', async () => {
  const files = { '/proc/self/mountinfo': '1 0 0:1 / / rw\n2 1 8:1 /v /bitnami/kafka rw\n' }
  assert.equal((await start('', { files })).dataDir, '/bitnami/kafka/data')
  assert.equal((await start('KAFKA_LOG_DIR=/d', { files })).dataDir, '/d')
})

test('the voters found a cluster, whose secret is as strong as what protects the listeners between brokers', async () => {
  const first = await start(`${VOTERS} | KAFKA_NODE_ID=0 | KAFKA_LISTENERS=PLAINTEXT://:9092,CONTROLLER://:9093`)
  assert.deepEqual(
    [first.nodeId, first.cluster?.raft, first.cluster?.peers?.length],
    [0, { host: '0.0.0.0', port: 9093, dualStack: true }, 3],
  )
  assert.match(first.said, /warning: .*anyone who reaches the controller port/)
  const fourth = await start(`${VOTERS} | KAFKA_NODE_ID=4 | KAFKA_PROCESS_ROLES=broker`)
  assert.deepEqual([fourth.secret, fourth.cluster?.join?.length], [first.secret, 3])
  const withPassword = (password: string) => start(`${VOTERS} | ${SASL} | KAFKA_INTER_BROKER_PASSWORD=${password}`)
  const others = await Promise.all([withPassword('a'), withPassword('b'), start(`${VOTERS} | CLUSTER_ID=x`)])
  assert.equal(new Set([first, ...others].map(({ secret }) => secret)).size, 4)
  assert.equal((await start(`${VOTERS} | ${SASL} | CHRONIK_CLUSTER_SECRET_FILE=s`)).secret, undefined)
  const alone = await start('KAFKA_CONTROLLER_QUORUM_VOTERS=0@a:9093')
  assert.deepEqual([alone.nodeId, alone.cluster, alone.secret], [0, undefined, undefined])
})

test('the cluster secret depends on each password that protects the nodes', async () => {
  const node = `${VOTERS} | KAFKA_LISTENERS=OUT://:1,INTERNAL://:2,CONTROLLER://:3 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:PLAINTEXT`
  for (const [protocols, variable] of [
    ['INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT', 'INTER_BROKER'],
    ['INTERNAL:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT', 'CONTROLLER'],
    ['INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT | KAFKA_INTER_BROKER_PASSWORD=same', 'CONTROLLER'],
  ]) {
    const secretWith = async (password: string) =>
      (await start(`${node},${protocols} | KAFKA_${variable}_PASSWORD=${password}`)).secret
    assert.notEqual(await secretWith('a'), await secretWith('b'), protocols)
  }
})

test('each listener gets the users that Kafka would accept on it', async () => {
  const two =
    'KAFKA_ADVERTISED_LISTENERS=A://h:1,B://h:2 | KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=A:SASL_PLAINTEXT,B:SASL_PLAINTEXT'
  const jaas = `// users\nKafkaServer {\n ${SCRAM};\n ${PLAIN} /* ; */ user_bob="b;}//";\n};\nClient {};`
  const fromJaas = await start(
    `${two} | KAFKA_OPTS=-Djava.security.auth.login.config=/j | KAFKA_LISTENER_NAME_A_PLAIN_SASL_JAAS_CONFIG=${PLAIN} \\\n user_ann="a";`,
    { files: { '/j': jaas, [FORMATTED_USERS_FILE]: 'SCRAM-SHA-512=[name=eve,password=e=]\n' } },
  )
  assert.deepEqual(fromJaas.plain, ['A ann:a', 'B bob:b;}//'])
  assert.deepEqual(fromJaas.scramUsers, [{ name: 'eve', password: 'e=', mechanism: 'SCRAM-SHA-512' }])
  const bitnami = await start(
    `${two} | KAFKA_CLIENT_USERS=u,v | KAFKA_CLIENT_PASSWORDS_FILE=/p | KAFKA_INTER_BROKER_USER=k | KAFKA_INTER_BROKER_PASSWORD=3`,
    { files: { '/p': '1,2\n' } },
  )
  assert.deepEqual(bitnami.plain, ['A u:1,v:2,k:3', 'B u:1,v:2'])
  assert.doesNotMatch(bitnami.said, /several passwords/)
  const clash = await start(`${SASL} | KAFKA_CLIENT_PASSWORDS=1 | KAFKA_INTER_BROKER_PASSWORD=2`)
  assert.match(clash.said, /user has several passwords/)
  assert.equal(bitnami.scramUsers?.length, 2)
  assert.match(bitnami.config['sasl.enabled.mechanisms'] ?? '', /PLAIN/)
})

test("keystores are found by each image's convention", async () => {
  const ssl = 'KAFKA_ADVERTISED_LISTENERS=SSL://h:1'
  const confluent = await start(
    `${ssl} | KAFKA_SSL_KEYSTORE_FILENAME=k | KAFKA_SSL_KEYSTORE_CREDENTIALS=c | ` +
      `KAFKA_SSL_TRUSTSTORE_FILENAME=k | KAFKA_SSL_CLIENT_AUTH=required`,
    { files: { '/etc/kafka/secrets/k': '', '/etc/kafka/secrets/c': 'pw\n' } },
  )
  assert.deepEqual(confluent.config, {
    'ssl.client.auth': 'required',
    'ssl.keystore.location': '/etc/kafka/secrets/k',
    'ssl.keystore.password': 'pw',
    'ssl.truststore.location': '/etc/kafka/secrets/k',
  })
  const old = await start(`${ssl} | KAFKA_SSL_ENABLED_PROTOCOLS=TLSv1.2,TLSv1.1,TLSv1 | KAFKA_SSL_KEYSTORE_TYPE=jks`)
  assert.deepEqual(old.config, { 'ssl.enabled.protocols': 'TLSv1.2' })
  const store = '/opt/bitnami/kafka/config/certs/kafka.keystore'
  const bitnami = await start(`${ssl} | KAFKA_TLS_TYPE=PEM`, { files: { [`${store}.pem`]: '', [`${store}.key`]: '' } })
  assert.deepEqual(bitnami.config, {
    'ssl.keystore.location': `${store}.pem`,
    'chronik.ssl.key.location': `${store}.key`,
    'ssl.client.auth': 'required',
  })
  const files = { [`${store}.jks`]: '' }
  const named = (path: string) =>
    start(`${ssl} | KAFKA_CFG_SSL_KEYSTORE_LOCATION=${path} | KAFKA_CERTIFICATE_PASSWORD=pw`, { files })
  assert.equal((await named(`${store}.jks`)).config['ssl.keystore.password'], 'pw')
  assert.deepEqual((await named('/own')).config, { 'ssl.keystore.location': '/own', 'ssl.client.auth': 'required' })
})

test("Bitnami's images for ZooKeeper ask for no client certificate without a protocol map", async () => {
  const files = { '/opt/bitnami/kafka/config/certs/kafka.keystore.jks': '' }
  const old = 'KAFKA_CFG_ADVERTISED_LISTENERS=SSL://h:1 | KAFKA_CFG_ZOOKEEPER_CONNECT=z'
  const { config, said } = await start(old, { files })
  assert.equal(config['ssl.client.auth'], undefined)
  assert.match(said, /warning: .* ask for no client certificate/)
  for (const more of ['KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP=SSL:SSL', 'KAFKA_TLS_CLIENT_AUTH=required'])
    assert.equal((await start(`${old} | ${more}`, { files })).config['ssl.client.auth'], 'required', more)
})

test('the variables of Debezium and other images stand for KAFKA_ variables', async () => {
  const table: readonly (readonly [string, string])[] = [
    ['ZOOKEEPER_CONNECT=z:2181', '0.0.0.0:9092 10.0.0.7:9092'],
    ['NODE_ID=1 | NODE_ROLE=combined | HOST_NAME=h | PORT=1', 'h:1 h:1'],
    ['ADVERTISED_HOST_NAME=a | ADVERTISED_PORT=2 | HOST_NAME=0.0.0.0', '0.0.0.0:9092 a:2'],
    ['ADVERTISED_HOST_NAME=a | KAFKA_ADVERTISED_HOST_NAME=b', '0.0.0.0:9092 b:9092'],
    ['ADVERTISED_HOST=a | ADVERTISED_PORT=9092', '0.0.0.0:9092 a:9092'],
    ['ADV_HOST=a | BROKER_PORT=1', '0.0.0.0:1 a:1'],
    ['PORT=3000', '0.0.0.0:9092 localhost:9092'],
  ]
  for (const [variables, listener] of table)
    assert.deepEqual((await start(variables)).listeners, [`PLAINTEXT ${listener}`], variables)
  const files = { '/proc/self/mountinfo': '1 2 0:1 / /kafka/data rw' }
  const { nodeId, topics, dataDir } = await start('BROKER_ID=4 | CREATE_TOPICS=a:3:1', { files })
  assert.deepEqual([nodeId, topics?.[0]?.partitions, dataDir], [4, 3, '/kafka/data'])
  assert.equal((await start('NODE_ID=4 | KAFKA_BROKER_ID=5')).nodeId, 5)
  assert.match(await refusal('ENABLE_SSL=1'), /ENABLE_SSL can not be enforced/)
})

test('each variable of a known image that has no effect is named', async () => {
  const names = `PORT CONTROLLER_PORT LOG_LEVEL HEAP_OPTS JMXPORT JMX_PORT LOG_DIR STRIMZI_KAFKA_GC_LOG_ENABLED START_TIMEOUT
    CONFLUENT_METRICS_ENABLE EXTRA_ARGS JAVA_TOOL_OPTIONS BITNAMI_DEBUG KAFKA_ENABLE_KRAFT KAFKA_CLIENT_SASL_MECHANISM KAFKA_VERSION
    KAFKA_SKIP_KRAFT_STORAGE_INIT KAFKA_REST_HOST_NAME KAFKA_DATA ZOOKEEPER_IP TOPICS SAMPLEDATA SERVER_HOST`
  for (const name of names.split(/\s+/)) assert.match((await start(`${name}=1`)).said, RegExp(`^ignored ${name}: `))
  assert.equal((await start('HOME=/ | KAFKA_HOME=/k | ZOOKEEPER_SERVICE_HOST=z')).said, '')
})

test("Bitnami's initial controllers are the voters", async () => {
  const { cluster } = await start(
    'KAFKA_CFG_NODE_ID=0 | KAFKA_CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1,b:2 | KAFKA_INITIAL_CONTROLLERS=0@a:1:x-A,1@b:2:y_B',
  )
  assert.deepEqual(cluster?.peers, [
    { nodeId: 0, host: 'a', port: 1 },
    { nodeId: 1, host: 'b', port: 2 },
  ])
})

test("brokers on the host's network share no port that nobody asked for", async () => {
  for (const voters of [VOTERS, 'KAFKA_CONTROLLER_QUORUM_VOTERS=0@localhost:1,1@localhost:2']) {
    const joining = (id: number) => start(`${voters} | KAFKA_PROCESS_ROLES=broker | KAFKA_NODE_ID=${id}`)
    assert.deepEqual([(await joining(4)).cluster?.raft.port, (await joining(5)).cluster?.raft.port], [6204, 6205])
  }
  const ofImage = await start('CHRONIK_DEFAULT_HTTP=0.0.0.0:6092')
  assert.deepEqual([ofImage.http, ofImage.isHttpPortOptional], [{ host: '0.0.0.0', port: 6092 }, true])
  const chosen = await start('CHRONIK_DEFAULT_HTTP=0.0.0.0:6092 | CHRONIK_HTTP=h:1')
  assert.deepEqual([chosen.http, chosen.isHttpPortOptional], [{ host: 'h', port: 1 }, false])
})

test('a setting that only Kafka has is refused with its reason, also as a CHRONIK_ variable', async () => {
  const message = await refusal('CHRONIK_TRANSACTION_STATE_LOG_MIN_ISR=1 | CHRONIK_PROCESS_ROLES=broker')
  assert.match(message, /MIN_ISR: this setting is not supported: .*\n.*ROLES: this setting is not supported: /)
})

test("Kerberos takes Kafka's JAAS entry from a file, a variable or a server.properties", async () => {
  const entry = (options = '') =>
    `com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true keyTab="/k" principal="kafka/h@R" ${options};`
  const expected = {
    'listener.name.sasl_plaintext.chronik.sasl.kerberos.keytab': '/k',
    'listener.name.sasl_plaintext.chronik.sasl.kerberos.principal': 'kafka/h@R',
    'sasl.enabled.mechanisms': 'GSSAPI',
  }
  const saslOf = async (...args: Parameters<typeof start>) =>
    Object.fromEntries(Object.entries((await start(...args)).config).filter(([name]) => name.includes('sasl.')))
  const options = 'KAFKA_OPTS=-Djava.security.auth.login.config=/jaas -Djava.security.krb5.conf=/c'
  const files = { '/jaas': `KafkaServer { ${PLAIN} user_a="b"; ${entry()} };` }
  assert.deepEqual(await saslOf(`${SASL} | ${options}`, { files }), {
    ...expected,
    'chronik.sasl.kerberos.config.file': '/c',
  })
  const variable = `${SASL} | KAFKA_LISTENER_NAME_SASL_PLAINTEXT_GSSAPI_SASL_JAAS_CONFIG`
  assert.deepEqual(await saslOf(`${variable}=${entry()}`), expected)
  const text = `listeners=SASL_PLAINTEXT://h:1\nlistener.name.sasl_plaintext.gssapi.sasl.jaas.config=${entry()}`
  const file = { name: 'file', properties: parseProperties(text) }
  assert.deepEqual(await saslOf('CHRONIK_KAFKA_ENV=false', { file }), expected)

  assert.match(await refusal(`${variable}=${entry('useFirstPass=true')}`), /useFirstPass can not be enforced/)
  assert.match(await refusal(`${variable}=${entry().replace('keyTab', 'keytab')}`), /keytab .*did you mean keyTab\?/)
  const sections = ['KafkaSever', 'KafkaClient', 'a.KafkaServer'].map((name) => `${name} { ${entry()} };`)
  const { said } = await start(`${SASL} | ${options}`, { files: { '/jaas': sections.join('\n') } })
  assert.deepEqual(said.match(/ignored the section.*/g), ['ignored the section KafkaSever; did you mean KafkaServer?'])
  assert.match(await refusal(`${variable}=${entry('serviceName=other')}`), /service\.name is other/)
  assert.match(await refusal(`${SASL} | ${options} -Djava.security.krb5.realm=X`, { files }), /realm in KAFKA_OPTS/)
  assert.match(await refusal('KAFKA_SASL_ENABLED_MECHANISMS=GSSAPI'), /no listener uses SASL/)
})

const KRB5 = 'com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true keyTab="/k" principal="kafka/h@R"'
const saslFile = (...lines: string[]): Setup => ({
  file: { name: 'file', properties: parseProperties(['listeners=SASL_PLAINTEXT://h:1', ...lines].join('\n')) },
})

test('a malformed JAAS entry is the only problem, and its syntax error is named without its text', async () => {
  const key = 'listener.name.sasl_plaintext.gssapi.sasl.jaas.config'
  for (const [entry, reason] of [
    [`${KRB5} password="hush"`, 'it does not end with a semicolon'],
    [`${KRB5} password="hush;`, 'option 4 is not name="value"'],
    ['Krb5LoginModule hush;', 'it does not begin with a class and a flag'],
  ] as const) {
    for (const variables of ['CHRONIK_KAFKA_ENV=false', SASL]) {
      const message = await refusal(variables, saslFile('sasl.enabled.mechanisms=GSSAPI', `${key}=${entry}`))
      assert.ok(message.startsWith(`file: ${key} is not a valid JAAS entry: ${reason}`), message)
      assert.doesNotMatch(message, /hush|\n/)
    }
  }
})

test('a Kerberos entry that no listener uses is reported once, under the name that the user wrote', async () => {
  const key = 'listener.name.sasl_ssl.gssapi.sasl.jaas.config'
  for (const mechanism of ['GSSAPI', 'PLAIN']) {
    for (const variables of ['CHRONIK_KAFKA_ENV=false', SASL]) {
      const message = await refusal(variables, saslFile(`sasl.enabled.mechanisms=${mechanism}`, `${key}=${KRB5};`))
      assert.equal(message.split(`file: ${key}: `).length, 2, message)
      assert.doesNotMatch(message, /sasl_ssl\.chronik/)
    }
  }
})

test('a node without GSSAPI starts with the Kerberos settings that 0.6.0 ignored', async () => {
  const text = `listeners=UNMAPPED://h:1
    sasl.kerberos.principal.to.local.rules=not a rule,,
    listener.name.absent.sasl.kerberos.principal.to.local.rules=DEFAULT
    listener.name.unmapped.plain.sasl.kerberos.principal.to.local.rules=DEFAULT
    listener.name.absent.sasl.kerberos.service.name=
    listener.name.absent.gssapi.connections.max.reauth.ms=
    sasl.kerberos.kinit.cmd=/bin/kinit
    sasl.mechanism.inter.broker.protocol=GSSAPI`
  const file = { name: 'file', properties: parseProperties(text) }
  const options = 'KAFKA_OPTS=-Djava.security.krb5.conf=/absent -Djava.security.krb5.realm=X'
  for (const variables of ['CHRONIK_KAFKA_ENV=false', options]) {
    assert.equal((await start(variables, { file })).config['sasl.enabled.mechanisms'], undefined)
  }
})

test('an incomplete Kerberos setup is refused by name', async () => {
  const module = 'KafkaServer { com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true; };'
  for (const variable of [
    'KAFKA_SASL_ENABLED_MECHANISMS=GSSAPI',
    'KAFKA_SASL_ENABLED_MECHANISMS=PLAIN,GSSAPI',
    'KAFKA_SASL_KERBEROS_SERVICE_NAME=kafka',
    'KAFKA_OPTS=-Djava.security.auth.login.config=/jaas',
  ])
    assert.match(await refusal(`${SASL} | ${variable}`, { files: { '/jaas': module } }), /Kerberos/, variable)
})

test('KAFKA_CREATE_TOPICS lists topics', async () => {
  const expected = [
    { name: 'a', partitions: 3, replicationFactor: 1, configs: {} },
    { name: 'b', partitions: 1, replicationFactor: 1, configs: { 'cleanup.policy': 'compact' } },
  ]
  for (const variables of [
    'a:3:1, c:1:3, b:1:1:compact',
    "a:3:1\nb:1:1:compact\n | KAFKA_CREATE_TOPICS_SEPARATOR=$'\\n'",
  ]) {
    assert.deepEqual((await start(`KAFKA_CREATE_TOPICS=${variables}`)).topics, expected)
  }
})

const REFUSED: readonly (readonly [variables: string, reason: RegExp])[] = [
  ['KAFKA_AUTHORIZER_CLASS_NAME=x.Y', /KAFKA_AUTHORIZER_CLASS_NAME: .*Java classes/],
  ['KAFKA_SSL_CIPHER_SUITES=x', /KAFKA_SSL_CIPHER_SUITES can not be enforced/],
  ['KAFKA_SECURITY_PROTOCOL=SASL_SSL', /KAFKA_SECURITY_PROTOCOL looks like a security setting/],
  ['KAFKA_LOG_RETENTON_MS=-1', /KAFKA_LOG_RETENTON_MS: .*log\.retention\.ms\?/],
  ['KAFKA_NUM_PARTITIONS=many', /KAFKA_NUM_PARTITIONS: .*many/],
  ['KAFKA_CREATE_TOPICS=a:x:1,b:1:1:shred', /a:x:1: write name:partitions[^]*b:1:1:shred: .*delete, compact/],
  ['HOSTNAME_COMMAND=hostname', /HOSTNAME_COMMAND: a node runs no shell commands/],
  ['KAFKA_BROKER_RACK={{.Node.Hostname}}', /KAFKA_BROKER_RACK: .*placeholder \{\{/],
  ['KAFKA_OPTS=-Djdk.tls.server.protocols=TLSv1.3', /KAFKA_OPTS: jdk\.tls/],
  ['ALLOW_PLAINTEXT_LISTENER=no', /forbids PLAINTEXT/],
  [
    `KAFKA_LISTENER_NAME_PLAINTEXT_PLAIN_SASL_JAAS_CONFIG=${PLAIN} user_a="hush";`,
    /would not be enforced.*not use SASL/,
  ],
  ['KAFKA_ZOOKEEPER_CONNECT=z:1 | KAFKA_DEFAULT_REPLICATION_FACTOR=3', /needs several brokers/],
  ['CHRONIK_NO_SUCH=1', /CHRONIK_NO_SUCH: there is no such setting/],
]

test('one start reports every bad setting, each with its own reason', async () => {
  const all = await refusal(`${REFUSED.map(([variables]) => variables).join(' | ')} | KAFKA_SSL_CLIENT_AUTH=required`)
  for (const [variables, reason] of REFUSED) {
    assert.match(await refusal(variables), reason)
    assert.match(all, reason)
  }
  assert.match(all, /^the settings have 15 problems:[^]*applies to SSL listeners only/)
  assert.doesNotMatch(all, /hush/)
})

test('a cluster or a login that cannot be built as Kafka would is refused', async () => {
  const jaasFile = `${SASL} | KAFKA_OPTS=-Djava.security.auth.login.config=`
  const files = { '/open': 'KafkaServer { a required', '/kerberos': 'KafkaServer { x.Krb5LoginModule required; };' }
  for (const [variables, reason] of [
    [
      'KAFKA_PROCESS_ROLES=controller | KAFKA_LISTENERS=CONTROLLER://:1',
      /^KAFKA_PROCESS_ROLES: .*both broker and controller/,
    ],
    [
      'KAFKA_PROCESS_ROLES=broker | KAFKA_NODE_ID=2 | KAFKA_CONTROLLER_QUORUM_VOTERS=1@a:1',
      /cannot join a single controller/,
    ],
    ['KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS=a:1,b:1', /has no node ids/],
    [`${VOTERS} | KAFKA_NODE_ID=7`, /id 7, which is not in the list/],
    [`${VOTERS} | KAFKA_ADVERTISED_LISTENERS=SSL://h:1`, /with SSL.*CHRONIK_CLUSTER_SECRET_FILE/],
    [
      'KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://0.0.0.0:1',
      /^KAFKA_ADVERTISED_LISTENERS: clients cannot connect to 0\.0\.0\.0/,
    ],
    ['KAFKA_ADVERTISED_LISTENERS=SSL://h:1 | KAFKA_SSL_KEYSTORE_FILENAME=k', /no file \/etc\/kafka\/secrets\/k/],
    [
      `${VOTERS} | ${SASL} | KAFKA_INTER_BROKER_LISTENER_NAME=SASL_PLAINTXT`,
      /SASL_PLAINTXT, which has no security protocol/,
    ],
    [
      `${VOTERS} | KAFKA_LISTENERS=PLAINTEXT://:1,SASL_PLAINTEXT://:2,CONTROLLER://:3`,
      /CONTROLLER, which has no security protocol/,
    ],
    ['_JAVA_OPTIONS=-Djdk.tls.server.protocols=TLSv1.3', /_JAVA_OPTIONS: jdk\.tls/],
    [`${SASL} | KAFKA_SASL_ENABLED_MECHANISMS=GSSAPI`, /GSSAPI/],
    [`${SASL} | KAFKA_CLIENT_USERS=a,b | KAFKA_CLIENT_PASSWORDS=1`, /give each user a password/],
    [`${jaasFile}/missing`, /KAFKA_OPTS: there is no file \/missing/],
    [`${jaasFile}/open`, /not a valid JAAS file/],
    [`${jaasFile}/kerberos`, /x\.Krb5LoginModule .*not supported/],
    ['CHRONIK_KAFKA_ENV=yes', /give true or false/],
  ] as const) {
    assert.match(await refusal(variables, { files }), reason)
  }
})

test("without the switch, a broker's security variables are refused, and a warning names its others", async () => {
  const others = 'CHRONIK_KAFKA_ENV= | KAFKA_BROKERS=a:1 | KAFKA_HOME=/k | KAFKA_PORT=tcp://a:1 | KAFKA_SERVICE_HOST=a'
  assert.equal((await start(others)).said, '')
  const restricting = `${others} | KAFKA_AUTHORIZER_CLASS_NAME=x | KAFKA_LISTENERS=SSL://:1 | KAFKA_SASL_MECHANISM=PLAIN`
  assert.match(await refusal(restricting), /^KAFKA_AUTHORIZER_CLASS_NAME, KAFKA_LISTENERS would not be enforced/)
  const { said, config } = await start(
    `${others} | CHRONIK_KAFKA_ENV=false | KAFKA_AUTHORIZER_CLASS_NAME=x | KAFKA_CFG_NODE_ID=0 | KAFKA_CLIENT_USERS=u`,
  )
  assert.match(
    said,
    /^warning: ignored KAFKA_AUTHORIZER_CLASS_NAME, KAFKA_CLIENT_USERS, KAFKA_CFG_NODE_ID; .*CHRONIK_KAFKA_ENV=true$/,
  )
  assert.deepEqual(config, {})
})
