// Tests of the container image. run.ts runs this file in its own network namespace, where all ports are free.

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { chownSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, describe, test } from 'node:test'
import kafkajs from 'kafkajs'
import { Program, killAll } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { VERSION } from '#foundation/base/version.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { type Container, ContainerEngine, publish } from './container.ts'
import { composeServices, type Service } from './compose.ts'
import { buildEmulatedRoot } from './emulated.ts'
import { buildImageRoot } from './root.ts'

// kafkajs occasionally sets a negative timeout, which makes Node warn.
process.removeAllListeners('warning')

const MB = 1_000_000
const NOBODY = 65_534
const ADDRESS = { CHRONIK_ADVERTISED_KAFKA: 'localhost:9092' }

const image = await buildImageRoot()
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-image-'))
const engine = new ContainerEngine(image, directory)
after(() => {
  killAll()
  rmSync(directory, { recursive: true })
})

/** Creates a volume. As in Docker, its default owner is that of the directory in the image. */
function newVolume(name: string, owner = NOBODY): string {
  const volume = path.join(directory, name)
  mkdirSync(volume)
  chownSync(volume, owner, owner)
  return volume
}

const volumeOf = (name: string, owner?: number): Readonly<Record<string, string>> => ({
  '/var/lib/chronik': newVolume(name, owner),
})

function sizeOf(file: string): number {
  const stat = lstatSync(file)
  if (!stat.isDirectory()) return stat.size
  return readdirSync(file).reduce((sum, name) => sum + sizeOf(path.join(file, name)), 0)
}

function client(...brokers: string[]): kafkajs.Kafka {
  return new kafkajs.Kafka({ brokers, logLevel: kafkajs.logLevel.NOTHING })
}

async function produce(value: string, ...brokers: string[]): Promise<void> {
  const producer = client(...brokers).producer()
  await producer.connect()
  await producer.send({ topic: 'events', messages: [{ value }] })
  await producer.disconnect()
}

async function readAll(count: number, ...brokers: string[]): Promise<string[]> {
  const consumer = client(...brokers).consumer({ groupId: 'readers' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'events', fromBeginning: true })
  const values: string[] = []
  await new Promise<void>((resolve, reject) => {
    const eachMessage = async ({ message }: kafkajs.EachMessagePayload): Promise<void> => {
      if (values.push(String(message.value)) === count) resolve()
    }
    consumer.run({ eachMessage }).catch(reject)
  })
  await consumer.disconnect()
  return values
}

describe('the image', () => {
  const files = readdirSync(image.directory, { recursive: true, encoding: 'utf8' })

  test('is small', () => {
    const parts = {
      Node: ['usr/bin/node'],
      libraries: ['lib'],
      program: ['opt/chronik/dist'],
      packages: ['opt/chronik/node_modules'],
    }
    const whole = sizeOf(image.directory)
    const sizes = Object.entries(parts).map(
      ([name, paths]) =>
        [name, paths.reduce((sum, file) => sum + sizeOf(path.join(image.directory, file)), 0)] as const,
    )
    for (const [name, size] of [...sizes, ['whole', whole] as const]) {
      console.log(`${(size / MB).toFixed(1).padStart(7)} MB  ${name}`)
    }
    const [[, node], [, libraries]] = sizes as [[string, number], [string, number]]
    assert.ok(whole < 150 * MB)
    assert.ok(whole - node - libraries < 17 * MB)
  })

  test('contains the manual pages that its messages refer to', () => {
    assert.ok(files.includes('opt/chronik/docs/operations/security.md'))
  })

  test('has neither shell nor npm nor sources', () => {
    const programs = files.filter((file) => /^(usr\/)?s?bin\//.test(file))
    assert.deepEqual(programs.sort(), ['usr/bin/chronik', 'usr/bin/node'])
    assert.deepEqual(
      files.filter((file) => /\.(ts|map|sh|cc)$|(^|\/)(npm|src)$/.test(file)),
      [],
    )
  })
})

describe('a container', () => {
  test('prints its version without a home directory or a writable /tmp', async () => {
    const container = engine.start({ args: ['--version'] })
    assert.equal(await container.ended, 0)
    assert.equal(container.program.output, `${VERSION}\n`)
  })

  test('says what to add if the advertised address is missing', async () => {
    const container = engine.start({ volumes: volumeOf('no-address') })
    assert.equal(await container.ended, 2)
    assert.match(container.program.output, /^chronik: .* add -e CHRONIK_ADVERTISED_KAFKA=localhost:9092 .*\n$/)
  })

  test('names the user that must own the volume', async () => {
    const container = engine.start({ environment: ADDRESS, volumes: volumeOf('of-root', 0) })
    assert.equal(await container.ended, 1)
    assert.match(container.program.output, /user 65534 may not write to \/var\/lib\/chronik\/.*\n$/)
  })

  test('opens a keytab with its own Kerberos library', async () => {
    const secrets = newVolume('keytab')
    // One entry: kafka@R, with an AES-128 key of zeros.
    const entry = `0001 000152 00056b61666b61 00000001 00000000 01 0011 0010 ${'00'.repeat(16)}`
    writeFileSync(path.join(secrets, 'keytab'), `0502 00000029 ${entry}`.replaceAll(' ', ''), 'hex')
    const environment = {
      CHRONIK_KAFKA: 'SASL_PLAINTEXT://127.0.0.1:9092',
      CHRONIK_SASL_ENABLED_MECHANISMS: 'GSSAPI',
      CHRONIK_SASL_KERBEROS_KEYTAB: '/secrets/keytab',
      CHRONIK_SASL_KERBEROS_PRINCIPAL: 'kafka@R',
    }
    const container = engine.start({ environment, volumes: { ...volumeOf('kerberos'), '/secrets': secrets } })
    await container.program.says(/is ready/, 30_000)
    assert.match(container.program.output, /accepts Kerberos tickets/)
    assert.equal(await container.signal('SIGTERM'), 0, container.program.output)
  })

  test('serves clients on the host, stops in time, and keeps its data for the next container', async () => {
    const volumes = volumeOf('data')
    for (const round of [1, 2]) {
      const container = engine.start({ environment: ADDRESS, volumes })
      await container.program.says(/is ready/, 30_000)
      await using _port = await publish(9092, { address: container.address, port: 9092 })
      await produce(`record ${round}`, 'localhost:9092')
      const seen = await container.execute('chronik', 'topic', 'list')
      assert.match(seen.stdout.toString(), /events/, seen.stderr)
      if (round === 2) {
        assert.deepEqual(await readAll(2, 'localhost:9092'), ['record 1', 'record 2'])
      }
      const startedMs = Date.now()
      assert.equal(await container.signal('SIGTERM'), 0, container.program.output)
      console.log(`stopped after ${Date.now() - startedMs} ms`)
    }
  })

  test('exits on a signal that its command does not handle', async () => {
    const container = engine.start({ args: ['cluster', 'wait'] })
    // Repeat the signal, because PID 1 ignores it until the command has started.
    const timer = setInterval(() => void container.signal('SIGTERM'), 100)
    const code = await container.ended.finally(() => clearInterval(timer))
    assert.equal(code, 143, container.program.output)
  })
})

describe('SQL', () => {
  async function queryIn(container: Container): Promise<string> {
    await container.program.says(/is ready/, 30_000)
    await using _port = await publish(9092, { address: container.address, port: 9092 })
    await produce('{"amount":7}', 'localhost:9092')
    const call = { method: 'POST', path: '/api/v1/sql', body: { query: 'SELECT amount FROM events' } } as const
    const { body } = await callHttp({ host: container.address, port: 6092 }, { ...call, timeoutMs: 60_000 })
    return body
  }
  const environment = { ...ADDRESS, CHRONIK_SQL_ENABLE: 'true', CHRONIK_HTTP_API: 'all' }

  test('is absent from the default image, whose error names the build argument', async () => {
    const container = engine.start({ environment, volumes: volumeOf('no-sql') })
    assert.match(await queryIn(container), /SQL_ENGINE_MISSING.*SQL=true/)
    const writer = await container.execute('chronik', 'iceberg', 'run')
    assert.equal(writer.code, 2)
    assert.match(writer.stderr, /need DuckDB.*SQL=true/)
    assert.equal(await container.signal('SIGTERM'), 0)
  })

  test('runs in the image built with SQL=true, over HTTP and from the command line', async () => {
    const withSql = await buildImageRoot({ sql: true })
    const container = engine.start({ image: withSql, environment, volumes: volumeOf('sql'), temporary: true })
    assert.match(await queryIn(container), /"rows":\[\["7"\]\]/)
    const seen = await container.execute('chronik', 'sql', '--csv', 'SELECT amount * 6 FROM events')
    assert.match(seen.stdout.toString(), /^42\s*$/m, seen.stderr)
    assert.equal(await container.signal('SIGTERM'), 0)
  })

  test('the image built with SQL=true runs the Iceberg writer', async () => {
    const image = await buildImageRoot({ sql: true })
    const withWarehouse = { ...environment, CHRONIK_ICEBERG_WAREHOUSE: '/tmp' }
    const container = engine.start({ image, environment: withWarehouse, volumes: volumeOf('iceberg'), temporary: true })
    await queryIn(container)
    const script = `chronik topic alter events --config chronik.iceberg.mode=raw || exit
      chronik iceberg run &
      chronik iceberg status events --wait 60 && chronik iceberg verify events
      kill $! && wait $!`
    const { code, stdout, stderr } = await container.execute('/bin/sh', '-c', script)
    assert.match(stdout.toString(), /^compared +1$/m, stderr)
    assert.equal(code, 0, stderr)
    assert.equal(await container.signal('SIGTERM'), 0)
  })
})

test('the services of compose.yaml form a cluster that is reachable from the host', async () => {
  const { secret, ...services } = await composeServices()
  const volumes = new Map<string, string>()
  const start = (name: string, service: Service): Container => {
    const mounts = service.volumes.map(({ source, target }) => {
      const volume = volumes.get(source) ?? newVolume(source)
      volumes.set(source, volume)
      return [target, volume] as const
    })
    return engine.start({
      name,
      environment: service.environment ?? {},
      volumes: Object.fromEntries(mounts),
      ...(service.entrypoint === null ? {} : { entrypoint: service.entrypoint }),
    })
  }
  assert.ok(secret)
  assert.equal(await start('secret', secret).ended, 0)

  await using published = new AsyncDisposableStack()
  const nodes = new Map<Container, Service>()
  for (const [name, service] of Object.entries(services)) {
    const node = start(name, service)
    nodes.set(node, service)
    for (const { target, published: port } of service.ports ?? []) {
      published.use(await publish(Number(port), { address: node.address, port: target }))
    }
  }
  for (const [node, { healthcheck }] of nodes) {
    await node.program.says(/is ready/, 30_000)
    const [, ...check] = healthcheck?.test ?? []
    // Retry as a container engine would, because a node is not ready during an election.
    await waitFor('a healthy node', 60_000, async () => (await node.execute(...check)).code === 0 || undefined)
  }
  const brokers = ['localhost:19092', 'localhost:29092', 'localhost:39092']
  await produce('from the host', ...brokers)
  assert.deepEqual(await readAll(1, ...brokers), ['from the host'])
  const [first] = nodes.keys()
  const seen = await first?.execute('chronik', 'consume', 'events', '--max', '1')
  assert.match(seen?.stdout.toString() ?? '', /from the host/, seen?.stderr)
  // Stop all nodes at once, in which case controlled shutdown must not make them wait for each other.
  const startedMs = Date.now()
  const codes = await Promise.all([...nodes.keys()].map((node) => node.signal('SIGTERM')))
  assert.deepEqual(codes, [0, 0, 0])
  console.log(`the cluster stopped after ${Date.now() - startedMs} ms`)
})

test('the image for the other CPU architecture serves clients too', async () => {
  const { directory: root, emulator } = await buildEmulatedRoot()
  const [command, ...args] = emulator
  args.push(path.join(root, 'usr/bin/node'))
  assert.equal(execFileSync(command, [...args, '--version'], { encoding: 'utf8' }).trim(), process.version)
  args.push(path.join(root, 'opt/chronik/dist/cli/main.js'))
  args.push('start', '--kafka', '127.0.0.1:9092', '--data-dir', path.join(directory, 'emulated'))
  const node = await new Program(command, args).ready()
  await produce('emulated', 'localhost:9092')
  assert.deepEqual(await readAll(1, 'localhost:9092'), ['emulated'])
  assert.deepEqual(await node.stop(), { code: 0, signal: null }, node.output)
})
