// Starts the Kafka services of a public compose file with only the image changed. Runs their health checks and init services, and
// a client's round trip on each listener of each broker.

import assert from 'node:assert/strict'
import { chmodSync, copyFileSync, readdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Container, ContainerOptions } from '../container.ts'
import type { Broker, ComposeFile, InitService, Service } from './compose-file.ts'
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

/** An init service may call dozens of tools. */
const INIT_MS = 3 * WAIT_MS

interface Listener {
  readonly name: string
  readonly address: string
  readonly protocol: string
}

function listenersOf({ environment, advertised }: Broker): Listener[] {
  const setting = (name: string): string => environment[`KAFKA_CFG_${name}`] ?? environment[`KAFKA_${name}`] ?? ''
  const protocols = new Map(
    setting('LISTENER_SECURITY_PROTOCOL_MAP')
      .replaceAll(/\s/g, '')
      .split(',')
      .map((pair) => pair.split(':') as [string, string]),
  )
  return (advertised ?? setting('ADVERTISED_LISTENERS')).split(',').map((text) => {
    const [name = '', address = ''] = text.trim().split('://')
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
  const tls = await writeStores(files, ['localhost', '127.0.0.1', ...brokers.map(({ name }) => name)])
  if (secrets.isTruststoreCopy) copyFileSync(files.keystore, files.truststore)
  for (const store of Object.values(files)) chmodSync(store, 0o644)
  return {
    volumes: { [secrets.directory ?? '/etc/kafka/secrets']: directory },
    tls: secrets.isOneWay ? { ca: tls.ca } : tls,
  }
}

async function waitUntilHealthy(container: Container, { health }: Broker): Promise<void> {
  await container.program.says(/is ready/, WAIT_MS)
  if (health !== undefined) {
    const command = typeof health === 'string' ? ['/bin/sh', '-c', health] : health
    await container.program.until('its health check', async () => (await container.execute(...command)).code === 0, {
      timeoutMs: WAIT_MS,
      pollMs: 1000,
    })
  }
}

async function checkListener(
  file: ComposeFile,
  listener: Listener,
  topic: string,
  tls: { readonly ca: string; readonly cert?: string } | undefined,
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
  if (sasl ?? ssl?.cert) await assert.rejects(create(ssl && !sasl ? { ssl: { ca: ssl.ca } } : {}))
}

function optionsOf({
  command,
  environment,
  entrypoint,
  user,
  workingDirectory,
  hostNetwork,
}: Service): ContainerOptions {
  return {
    ...(command && { args: command }),
    ...(environment && { environment }),
    ...(entrypoint && { entrypoint }),
    ...(user && { user }),
    ...(workingDirectory && { workingDirectory }),
    ...(hostNetwork && { hostNetwork }),
  }
}

async function runInit(init: InitService, volumes: Readonly<Record<string, string>>): Promise<void> {
  const { program } = await startContainer({ ...optionsOf(init), volumes })
  const ended = await Promise.race([program.ended, delay(INIT_MS, undefined, { ref: false })])
  assert.equal(ended?.code, 0, program.output)
  // Most scripts carry on after a command has failed.
  assert.doesNotMatch(program.output, /command not found|No such file|unknown (option|command)/)
}

export async function runFile(file: ComposeFile): Promise<void> {
  const { volumes: secrets, tls } = await prepareSecrets(file)
  const volumes = { ...secrets, ...mounted(file.files) }
  if (file.zooKeepers !== undefined) await startZooKeeper(file.zooKeepers, file.zooKeeperPort)
  const services: { broker: Broker; data: string; container: Container }[] = []
  for (const broker of file.brokers) {
    const { name, aliases = [], hasHostName, volume, ports } = broker
    const data = newDirectory()
    const options = {
      ...optionsOf(broker),
      name: [name, ...aliases].join(' '),
      volumes: { ...(volume && { [volume]: data }), ...volumes },
      ...(hasHostName && { hostName: name }),
    }
    services.push({ broker, data, container: await startContainer(options, ports) })
  }
  if (file.refusal !== undefined) {
    const { container } = services[0]!
    await container.program.says(file.refusal, WAIT_MS)
    return assert.equal(await container.ended, 2)
  }
  const healthy = Promise.all(services.map(({ container, broker }) => waitUntilHealthy(container, broker)))
  const runInits = async (): Promise<void> => {
    for (const init of file.inits ?? []) {
      if (init.awaitsHealth) await healthy
      await runInit(init, volumes)
    }
  }
  await Promise.all([runInits(), healthy])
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
