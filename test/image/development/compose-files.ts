// Starts the Kafka services of each public compose file with only the image changed. Runs their health checks and init services, and
// a client's round trip on each listener of each broker.

import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { describe, test } from 'node:test'
import type { Container } from '../container.ts'
import { CHOSEN_FILES } from './chosen-files.ts'
import type { Broker, ComposeFile } from './compose-file.ts'
import { SAMPLED_FILES } from './sampled-files.ts'
import {
  clientOf,
  type ClientSecurity,
  mounted,
  newDirectory,
  roundTrip,
  startContainer,
  startZooKeeper,
  STORE_PASSWORD,
  WAIT_MS,
  withAdmin,
  writeStores,
} from './world.ts'

interface Listener {
  readonly name: string
  readonly address: string
  readonly protocol: string
}

function listenersOf({ environment, advertised }: Broker): Listener[] {
  const setting = (name: string): string => environment[`KAFKA_CFG_${name}`] ?? environment[`KAFKA_${name}`] ?? ''
  const protocols = new Map(
    setting('LISTENER_SECURITY_PROTOCOL_MAP')
      .split(',')
      .map((pair) => pair.split(':') as [string, string]),
  )
  return (advertised ?? setting('ADVERTISED_LISTENERS')).split(',').map((text) => {
    const [name = '', address = ''] = text.split('://')
    return { name, address, protocol: protocols.get(name) ?? name }
  })
}

async function prepareSecrets({ secrets, brokers }: ComposeFile) {
  if (secrets === undefined) return { volumes: {}, tls: undefined }
  const directory = newDirectory()
  for (const name of secrets.passwords) writeFileSync(path.join(directory, name), `${STORE_PASSWORD}\n`)
  const files = {
    keystore: path.join(directory, secrets.keystore),
    truststore: path.join(directory, secrets.truststore),
  }
  const tls = await writeStores(files, ['localhost', ...brokers.map(({ name }) => name)])
  return { volumes: { '/etc/kafka/secrets': directory }, tls }
}

async function waitUntilHealthy(container: Container, { health }: Broker): Promise<void> {
  if (health !== undefined) {
    const command = typeof health === 'string' ? ['/bin/sh', '-c', health] : health
    await container.program.until('its health check', async () => (await container.execute(...command)).code === 0, {
      timeoutMs: WAIT_MS,
    })
  }
  await container.program.says(/is ready/, WAIT_MS)
}

async function checkListener(
  file: ComposeFile,
  listener: Listener,
  topic: string,
  tls: Awaited<ReturnType<typeof writeStores>> | undefined,
): Promise<void> {
  const { name, address, protocol } = listener
  const sasl = protocol.startsWith('SASL_') ? file.login && ({ mechanism: 'plain', ...file.login } as const) : undefined
  const ssl = protocol.endsWith('SSL') ? tls : undefined
  // KafkaJS stores the credentials in the object that it is given, so it gets a copy.
  const security: ClientSecurity = { ...(sasl && { sasl: { ...sasl } }), ...(ssl && { ssl }) }
  const create = (given: ClientSecurity) =>
    withAdmin(clientOf(address, given, 0), (admin) => admin.createTopics({ topics: [{ topic: 'forbidden' }] }))
  if (file.denied?.includes(name) === true) {
    return assert.rejects(
      create(security),
      (error: AggregateError) => error.errors[0].type === 'TOPIC_AUTHORIZATION_FAILED',
    )
  }
  await roundTrip(clientOf(address, security), topic)
  await withAdmin(clientOf(address, security), async (admin) => {
    assert.equal((await admin.describeCluster()).brokers.length, file.brokers.length)
    for (const [expected, partitions] of Object.entries(file.topics ?? {})) {
      const { topics } = await admin.fetchTopicMetadata()
      assert.equal(topics.find((one) => one.name === expected)?.partitions.length, partitions, expected)
    }
  })
  if (sasl) await assert.rejects(create({ ...security, sasl: { ...sasl, password: 'wrong' } }), /Authentication failed/)
  if (sasl ?? ssl) await assert.rejects(create(ssl && !sasl ? { ssl: { ca: ssl.ca } } : {}))
}

async function runFile(file: ComposeFile): Promise<void> {
  const { volumes: secrets, tls } = await prepareSecrets(file)
  const volumes = { ...secrets, ...mounted(file.files) }
  if (file.zooKeepers !== undefined) startZooKeeper(file.zooKeepers)
  const services = []
  for (const broker of file.brokers) {
    const { name, hasHostName, environment, command, volume, ports } = broker
    const data = newDirectory()
    const options = {
      name,
      environment,
      volumes: { ...volumes, ...(volume && { [volume]: data }) },
      ...(hasHostName && { hostName: name }),
      ...(command && { args: command }),
    }
    services.push({ broker, data, container: await startContainer(options, ports) })
  }
  if (file.refusal !== undefined) {
    const { container } = services[0]!
    await container.program.says(file.refusal, WAIT_MS)
    return assert.equal(await container.ended, 2)
  }
  // As with a plain depends_on, the init service does not wait for the brokers.
  const init = file.init && (await startContainer({ args: file.init, volumes }))
  if (init) assert.equal(await init.ended, 0, init.program.output)
  for (const { container, broker } of services) await waitUntilHealthy(container, broker)
  const checks = file.brokers.flatMap((broker) =>
    listenersOf(broker).map((listener) => checkListener(file, listener, `${broker.name}-${listener.name}`, tls)),
  )
  await Promise.all(checks)
  for (const { broker, data } of services) {
    const isStored = readdirSync(data, { recursive: true, encoding: 'utf8' }).some((name) =>
      name.endsWith('chronik.json'),
    )
    if (broker.volume !== undefined) assert.ok(isStored, `no data in ${broker.volume}`)
  }
}

for (const [group, files] of Object.entries({
  'sampled compose files': SAMPLED_FILES,
  'chosen compose files': CHOSEN_FILES,
})) {
  describe(group, () => {
    for (const file of files)
      test(`${file.source}${file.refusal ? ' is refused with the reason' : ''}`, () => runFile(file))
  })
}
