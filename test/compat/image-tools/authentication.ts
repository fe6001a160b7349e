// Kafka's ways to authenticate, tried with Kafka's tools and with the image's against one node. Each user may access only the topic of
// its own name, so the list of topics shows as whom a tool has authenticated.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { kafkaClassPath } from '../../../harness/install/provide.ts'
import { run } from '#commands/testbed/processes/process.ts'
import { runTool, type ToolOutcome } from '#commands/kafka-tools/testing/run-tool.ts'
import { packageRoot } from '#foundation/env/node/files/package-files.ts'
import { tlsIdentityFromKeyStore } from '#foundation/security/certificates/key-store.ts'
import { SECURITY_PROTOCOLS, type SecurityProtocol } from '#foundation/security/security-protocol.ts'
import { Chronik } from '#node/server/chronik.ts'
import { equal } from '../clients/host.ts'
import { AUDIENCE, ISSUER, TokenIssuer } from '../logins/token-issuer.ts'
import type { SuiteContext } from '../suite.ts'
import { runKafkasTool } from './outcomes.ts'

const STORES = path.join(packageRoot(), 'src/foundation/security/fixtures')
const STORE_PASSWORD = 'chronik-test'
const USERS = ['ann', 'node-1', 'robot']
/** It has the characters that separate the items of --add-config. */
const PASSWORD = 'a,b=c d'

const login = (module: string, password = PASSWORD): string =>
  `org.apache.kafka.common.security.${module.toLowerCase()}.${module}LoginModule required username="ann" password="${password}";`
const sasl = (mechanism: string, module: string): string[] => [
  `sasl.mechanism=${mechanism}`,
  `sasl.jaas.config=${module}`,
]
const store = (kind: 'key' | 'trust', file: string, type: string, password?: string): string[] => [
  `ssl.${kind}store.location=${path.resolve(STORES, file)}`,
  `ssl.${kind}store.type=${type}`,
  ...(password === undefined ? [] : [`ssl.${kind}store.password=${password}`]),
]
const TRUST_WITHOUT_PASSWORD = store('trust', 'trust.jks', 'JKS')

interface Way {
  readonly name: string
  readonly protocol: SecurityProtocol
  readonly properties: readonly string[]
  /** KAFKA_OPTS. Kafka's tool then needs a JVM of its own. */
  readonly jvmOptions?: readonly string[]
  /** Undefined if the authentication must fail. */
  readonly user: string | undefined
}

function waysToAuthenticate(directory: string, tokenUrl: string): Way[] {
  const way = (name: string, user: Way['user'], protocol: SecurityProtocol, ...properties: string[][]): Way => ({
    name,
    user,
    protocol,
    properties: properties.flat(),
  })
  const oauth = [
    ...sasl(
      'OAUTHBEARER',
      'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="robot" clientSecret="s";',
    ),
    'sasl.login.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler',
    `sasl.oauthbearer.token.endpoint.url=${tokenUrl}`,
  ]
  return [
    way('PLAIN', 'ann', 'SASL_PLAINTEXT', sasl('PLAIN', login('Plain'))),
    way('a wrong password', undefined, 'SASL_PLAINTEXT', sasl('PLAIN', login('Plain', 'other'))),
    way('SCRAM-SHA-256', 'ann', 'SASL_PLAINTEXT', sasl('SCRAM-SHA-256', login('Scram'))),
    way(
      'SCRAM-SHA-512, and a truststore without a password',
      'ann',
      'SASL_SSL',
      sasl('SCRAM-SHA-512', login('Scram')),
      TRUST_WITHOUT_PASSWORD,
    ),
    way("a broker's properties", 'ann', 'SASL_PLAINTEXT', sasl('PLAIN', login('Plain')), [
      'ssl.client.auth=required',
      'sasl.enabled.mechanisms=PLAIN',
      'sasl.kerberos.service.name=kafka',
    ]),
    way('an unknown CA', undefined, 'SASL_SSL', sasl('PLAIN', login('Plain'))),
    way(
      'JKS',
      'node-1',
      'SSL',
      store('trust', 'trust.jks', 'JKS', STORE_PASSWORD),
      store('key', 'key.jks', 'JKS', STORE_PASSWORD),
      ['ssl.key.password=key-password'],
    ),
    way(
      'PKCS12',
      'node-1',
      'SSL',
      store('trust', 'keytool-trust.p12', 'PKCS12', STORE_PASSWORD),
      store('key', 'keytool-key.p12', 'PKCS12', STORE_PASSWORD),
    ),
    way(
      'PEM',
      'node-1',
      'SSL',
      store('trust', `${directory}/chain.pem`, 'PEM'),
      store('key', `${directory}/identity.pem`, 'PEM'),
    ),
    way("a truststore's wrong password", undefined, 'SSL', store('trust', 'trust.jks', 'JKS', 'other')),
    {
      ...way("a JAAS file, and the JVM's truststore", 'ann', 'SASL_SSL', ['sasl.mechanism=SCRAM-SHA-256']),
      jvmOptions: [
        `-Djava.security.auth.login.config=${directory}/jaas.conf`,
        `-Djavax.net.ssl.trustStore=${STORES}/trust.jks`,
      ],
    },
    {
      ...way('OAUTHBEARER', 'robot', 'SASL_PLAINTEXT', oauth),
      jvmOptions: [`-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl}`],
    },
  ]
}

export async function authenticationTest(context: SuiteContext): Promise<void> {
  const directory = path.join(context.directory, context.topic('authentication'))
  mkdirSync(directory)
  const write = (name: string, text: string | Uint8Array): string => {
    writeFileSync(path.join(directory, name), text)
    return path.join(directory, name)
  }
  const tokens = new TokenIssuer()
  await tokens.start()
  context.afterSuite(async () => tokens.close())
  const addressOf = await startSecuredNode(context, write('keys.json', tokens.provider.published))
  // Java can't decrypt the key in the fixture's PEM file.
  const identity = tlsIdentityFromKeyStore(
    { bytes: readFileSync(`${STORES}/node.pem`), type: '', password: '' },
    STORE_PASSWORD,
  )
  write('chain.pem', identity.certificates)
  write('identity.pem', Buffer.concat([identity.key, identity.certificates]))
  write(
    'jaas.conf',
    `KafkaServer { ${login('Plain', 'other')} };\r\n// clients\r\nKafkaClient {\r\n${login('Scram')}\r\n};\r\n`,
  )
  const summary = ({ status, out }: ToolOutcome): string =>
    status === 0 ? out.replace(/^Option .* is deprecated.*\n/, '') : 'refused'
  for (const { name, protocol, properties, jvmOptions, user } of waysToAuthenticate(directory, tokens.tokenUrl)) {
    const lines = [`security.protocol=${protocol}`, ...properties]
    const args = [
      '--bootstrap-server',
      addressOf(protocol),
      '--command-config',
      write('client.properties', lines.join('\n')),
      '--list',
    ]
    const ours = await runTool(['kafka-topics', ...args], { environment: { KAFKA_OPTS: jvmOptions?.join(' ') } })
    const theirs = await (jvmOptions
      ? listInNewJvm(jvmOptions, args)
      : runKafkasTool(context, ['kafka-topics', ...args]))
    const expected = user === undefined ? 'refused' : `${user}\n`
    equal(
      [summary(ours), summary(theirs)],
      [expected, expected],
      `ours and Kafka's with ${name}\n${ours.err}${theirs.err}`,
    )
  }
  // The console tools take the same properties under their earlier option names.
  const properties = ['security.protocol=SASL_PLAINTEXT', ...sasl('PLAIN', login('Plain'))]
  const file = write('console.properties', properties.join('\n'))
  const at = ['--bootstrap-server', addressOf('SASL_PLAINTEXT'), '--topic', 'ann']
  const inline = (option: string): string[] => properties.flatMap((one) => [option, one])
  await runTool(['kafka-console-producer', ...at, '--producer.config', file], { input: 'one\n' })
  await runTool(['kafka-console-producer', ...at, ...inline('--producer-property')], { input: 'two\n' })
  const consume = [
    'kafka-console-consumer',
    ...at,
    '--partition',
    '0',
    '--from-beginning',
    '--max-messages',
    '2',
    '--timeout-ms',
    '20000',
  ]
  for (const access of [['--consumer.config', file], inline('--consumer-property')]) {
    const outcomes = [await runTool([...consume, ...access]), await runKafkasTool(context, [...consume, ...access])]
    equal(outcomes.map(summary), ['one\ntwo\n', 'one\ntwo\n'], `the records with ${access[0]}`)
  }
}

/** Sets up the users with the image's tools, and returns the address of each protocol's listener. */
async function startSecuredNode(
  context: SuiteContext,
  keysFile: string,
): Promise<(protocol: SecurityProtocol) => string> {
  const port = await context.freePorts(SECURITY_PROTOCOLS.length)
  const addressOf = (protocol: SecurityProtocol): string => `127.0.0.1:${port + SECURITY_PROTOCOLS.indexOf(protocol)}`
  const node = await Chronik.start({
    listeners: SECURITY_PROTOCOLS.map((name, i) => ({
      name,
      securityProtocol: name,
      host: '127.0.0.1',
      port: port + i,
    })),
    config: {
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
      'ssl.keystore.location': `${STORES}/keytool-key.p12`,
      'ssl.keystore.password': STORE_PASSWORD,
      'ssl.truststore.location': `${STORES}/trust.jks`,
      'ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=([^,]*).*$/$1/',
      'sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': `file://${keysFile}`,
      'sasl.oauthbearer.expected.issuer': ISSUER,
      'sasl.oauthbearer.expected.audience': AUDIENCE,
    },
  })
  context.afterSuite(() => node.stop())
  const passwords = `SCRAM-SHA-256=[iterations=8192,password=${PASSWORD}],SCRAM-SHA-512=[password=${PASSWORD}]`
  for (const args of [
    ['kafka-configs', '--alter', '--user', 'ann', '--add-config', passwords],
    ...USERS.map((user) => ['kafka-topics', '--create', '--topic', user]),
    ...USERS.map((user) => ['kafka-acls', '--add', '--allow-principal', `User:${user}`, '--topic', user]),
  ]) {
    const { status, err } = await runTool([...args, '--bootstrap-server', addressOf('PLAINTEXT')])
    equal(status, 0, `${args.join(' ')}: ${err}`)
  }
  return addressOf
}

async function listInNewJvm(options: readonly string[], args: readonly string[]): Promise<ToolOutcome> {
  const java = [
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    '-Dorg.apache.logging.log4j.level=OFF',
    '-cp',
    kafkaClassPath,
  ]
  const { code, stdout, stderr } = await run(
    'java',
    [...java, ...options, 'org.apache.kafka.tools.TopicCommand', ...args],
    { timeoutMs: 120_000 },
  )
  return { status: code === 0 ? 0 : 1, out: stdout.toString(), err: stderr }
}
