// Runs the guides' examples of client programs. Only their addresses and paths are changed.

import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { loadBuiltLibrary } from '../../../harness/built-library.ts'
import { commandLines } from '../../../harness/docs/manual-commands.ts'
import { goProgram } from '../../../harness/install/compile.ts'
import { installConfluentJavaScript } from '../../../harness/install/confluent-javascript.ts'
import { kafkaClassPath, pythonWithNewestClients } from '../../../harness/install/provide.ts'
import { ROOT } from '../../../harness/paths.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import type { TestCluster } from '#commands/test-cluster/types.ts'
import { SecuredNode } from '../logins/secured-node.ts'
import { installJavaScript } from '../registry/environment.ts'
import type { Suite, SuiteContext, Test } from '../suite.ts'

const timeoutMs = 300_000
const guide = (name: string): string => readFileSync(path.join(ROOT, 'docs/guides', name), 'utf8')

interface Example {
  readonly file: string
  /** Whether it has `auto.offset.reset=error`. */
  readonly needsOffsets: boolean
  readonly command: (file: string) => Promise<[program: string, ...args: string[]]> | [string, ...string[]]
}

const JAVA_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-cp', kafkaClassPath]
const EXAMPLES: readonly Example[] = [
  { file: 'orders.mjs', needsOffsets: true, command: (file) => [process.execPath, file] },
  { file: 'orders.py', needsOffsets: true, command: (file) => [pythonWithNewestClients, file] },
  { file: 'Orders.java', needsOffsets: false, command: (file) => ['java', ...JAVA_FLAGS, file] },
  { file: 'main.go', needsOffsets: false, command: async (file) => [await buildGo(path.dirname(file))] },
]

/** Builds the directory with the module versions of the other Go clients. */
function buildGo(directory: string): Promise<string> {
  for (const name of ['go.mod', 'go.sum']) {
    copyFileSync(path.join(import.meta.dirname, '../clients/go', name), path.join(directory, name))
  }
  return goProgram('guide-go', directory).build()
}

export const clientGuidesSuite: Suite = {
  name: 'client-guides',
  needs: ['confluent-javascript', 'python-newest', 'java'],
  async tests(context) {
    if (context.server.kind === 'kafka') return []
    const kafka = await (await loadBuiltLibrary('testing')).startCluster()
    context.afterSuite(() => kafka.stop())
    const app = new Application(context, kafka)
    await app.install()
    const tests: Test[] = [
      ...EXAMPLES.map((example) => ({
        name: `${example.file} writes an order, processes it and commits it`,
        run: () => processesAnOrder(app, example),
      })),
      ...EXAMPLES.filter(({ needsOffsets }) => needsOffsets).map((example) => ({
        name: `${example.file} ends instead of resetting its position`,
        run: () => endsWithoutOffsets(app, example),
      })),
      { name: "the testing guide's test with a client passes", run: () => passesItsTest(app) },
      { name: "the schema guide's Node example writes Avro", run: () => writesAvro(app) },
      {
        name: "the schema guide's queue works, also with JSON Schema and with ids in headers",
        run: () => queuesWithSchemas(app),
      },
      ...(['Node', 'Java'] as const).map((language) => ({
        name: `the ordered pipeline in ${language} retries in order, and is redriven`,
        run: () => keepsOrder(app, language),
      })),
      { name: "Node's settings for a secured cluster work", run: () => authenticates(app) },
    ]
    return tests.map((test) => ({ ...test, timeoutMs }))
  },
}

/** A reader's project directory, and the cluster that it uses. */
class Application {
  readonly context: SuiteContext
  readonly kafka: TestCluster
  readonly directory: string

  constructor(context: SuiteContext, kafka: TestCluster) {
    this.context = context
    this.kafka = kafka
    this.directory = path.join(context.directory, 'client-guides')
  }

  async install(): Promise<void> {
    const modules = path.join(this.directory, 'node_modules')
    const link = (name: string, from: string): void => symlinkSync(path.join(from, name), path.join(modules, name))
    mkdirSync(path.join(modules, '@confluentinc'), { recursive: true })
    link('@confluentinc/kafka-javascript', path.join(await installConfluentJavaScript(), 'node_modules'))
    link('@confluentinc/schemaregistry', await installJavaScript())
    symlinkSync(ROOT, path.join(modules, 'chronik'))
  }

  /** Saves the code block whose first line names `file` in a directory of its own, and returns its path. */
  save(page: string, file: string): string {
    const blocks = guide(page).matchAll(/^```\w+\n((?:\/\/|#) (\S+)\n[^]*?)^```/gm)
    const code = [...blocks].find(([, , name]) => name === file)?.[1]
    assert.ok(code, `${page} has no example ${file}`)
    const saved = path.join(this.directory, file.replaceAll('.', '-'), path.basename(file))
    mkdirSync(path.dirname(saved), { recursive: true })
    const { bootstrap, registryUrl } = this.kafka
    writeFileSync(
      saved,
      code.replaceAll('localhost:9092', bootstrap).replaceAll('http://localhost:6092/schema-registry', registryUrl),
    )
    return saved
  }

  async shell(line: string): Promise<string> {
    const env = { PATH: `${ROOT}/bin:${process.env['PATH']}`, CHRONIK_BOOTSTRAP: this.kafka.bootstrap }
    return (await runOrThrow('sh', ['-c', line], { env, timeoutMs })).stdout.toString()
  }
}

async function processesAnOrder(app: Application, { file, command }: Example): Promise<void> {
  await app.kafka.reset()
  for (const line of commandLines(guide('clients.md'))) await app.shell(line)
  const [executable, ...args] = await command(app.save('clients.md', file))
  const program = app.context.start(executable, args)
  await program.says(/^ada ordered book$/m, timeoutMs)
  const isCommitted = async (): Promise<boolean> => {
    const response = await fetch(`${app.kafka.nodes[0]!.httpUrl}/api/v1/groups/billing`)
    const { offsets } = (await response.json()) as { offsets: { committed: number | null }[] }
    return offsets.some(({ committed }) => committed === 1)
  }
  await program.until('the offset is committed', isCommitted)
  await program.stop('SIGINT')
  assert.equal((await app.kafka.records('orders')).length, 1)
}

async function endsWithoutOffsets(app: Application, { file, command }: Example): Promise<void> {
  await app.kafka.reset()
  await app.kafka.createTopic('orders', 1)
  const [executable, ...args] = await command(app.save('clients.md', file))
  const { code, stdout, stderr } = await run(executable, args, { timeoutMs })
  assert.match(stderr, /No offset to automatically reset to|_AUTO_OFFSET_RESET/)
  assert.doesNotMatch(stdout.toString(), /ordered/)
  assert.equal(code, 1)
}

async function passesItsTest(app: Application): Promise<void> {
  const args = ['--test', '--test-reporter=spec', app.save('testing.md', 'client/orders.test.mjs')]
  const { stdout } = await runOrThrow(process.execPath, args, { timeoutMs })
  assert.match(stdout.toString(), /pass 1\n/)
}

async function writesAvro(app: Application): Promise<void> {
  await app.kafka.reset()
  const { stdout } = await runOrThrow(process.execPath, [app.save('schema-registry.md', 'schemas.mjs')], { timeoutMs })
  assert.match(stdout.toString(), /item: 'milk', count: 1/)
  assert.equal(await app.shell('chronik consume orders --decode --until-end --quiet'), '{"item":"milk","count":1}\n')
}

async function queuesWithSchemas(app: Application): Promise<void> {
  const file = app.save('schema-registry.md', 'orders-queue.mjs')
  const avro = readFileSync(file, 'utf8')
  const jsonSchema = "{ type: 'object', properties: { item: { type: 'string' } } }"
  const variants = {
    'as written': avro,
    'JSON Schema without a deserializer': avro
      .replaceAll('AvroSerializer', 'JsonSerializer')
      .replace("'AVRO'", "'JSON'")
      .replace(/stringify\(.*\)/, `stringify(${jsonSchema})`)
      .replace(/ {2}deserializer: .*\n/, ''),
    'the id in a header': avro
      .replace('SerdeType }', 'SerdeType, HeaderSchemaIdSerializer }')
      .replace('{ useSchemaId }', '{ useLatestVersion: true, schemaIdSerializer: HeaderSchemaIdSerializer }'),
    'a delayed job': avro.replace("{ item: 'milk' })", "{ item: 'milk' }, { delay: 500 })"),
  }
  assert.equal(new Set(Object.values(variants)).size, 4)
  for (const [name, code] of Object.entries(variants)) {
    await app.kafka.reset()
    writeFileSync(file, code)
    const { stdout, stderr } = await runOrThrow(process.execPath, [file], { timeoutMs })
    assert.deepEqual([stdout.toString(), stderr], ['packing milk\n', ''], name)
    assert.equal(await app.shell('chronik consume orders --decode --until-end --quiet'), '{"item":"milk"}\n', name)
  }
}

async function keepsOrder(app: Application, language: 'Node' | 'Java'): Promise<void> {
  const page = 'ordered-queues.md'
  const [create, ...redrive] = commandLines(guide(page))
  const java = ['java', ...JAVA_FLAGS, app.save(page, 'Events.java')]
  const [add, handle] =
    language === 'Java'
      ? [
          [...java, 'add'],
          [...java, 'handle'],
        ]
      : [
          [process.execPath, app.save(page, 'events.mjs')],
          [process.execPath, app.save(page, 'handle.mjs')],
        ]
  await app.kafka.reset()
  if (language === 'Java') await app.shell(create!)
  await runOrThrow('env', add, { timeoutMs })
  const failing = app.context.start('env', ['BANK=down', ...handle])
  await failing.says(/^ada shipped$/m, timeoutMs)
  assert.equal((await app.kafka.records('dlq.events')).length, 1)
  const eventsOf = (key: string) => failing.stdout.match(new RegExp(`(?<=^${key} )\\w+`, 'gm'))
  assert.deepEqual(
    [eventsOf('ada'), eventsOf('alan')],
    [
      ['ordered', 'shipped'],
      ['ordered', 'paid', 'shipped'],
    ],
  )
  assert.ok(failing.stdout.endsWith('ada shipped\n'), failing.stdout)
  await failing.stop('SIGTERM')
  const mended = app.context.start('env', handle)
  for (const line of redrive) await app.shell(line)
  await mended.says(/^ada paid$/m, timeoutMs)
  await mended.stop('SIGTERM')
}

/** Produces with the guide's settings for SCRAM, and then with those of its table for OAuth. */
async function authenticates({ context, directory }: Application): Promise<void> {
  const node = new SecuredNode(path.join(directory, 'secured'), await context.freePorts(SecuredNode.portCount))
  context.afterSuite(() => node.stop())
  await node.prepare(['alice'])
  await node.createTopics(['alice'])
  const { password, token } = node.accessOf('alice', 'OAUTHBEARER')
  const page = guide('secure-clients.md')
  const scram = /^```js\n([^]*?)^```/m.exec(page)?.[1]
  const oauth = /^\| `@confluentinc\/kafka-javascript` \| `(.*)` \|$/m.exec(page)?.[1]
  assert.ok(scram && oauth)
  const script = `import confluent from '@confluentinc/kafka-javascript'
    const { password, token, expiresAtMs } = ${JSON.stringify({ password, token, expiresAtMs: Date.now() + timeoutMs })}
    ${scram.replace('10.0.0.1:9092', node.bootstrap).replace('/etc/app/authority.pem', node.authorities)}
    const tls = Object.fromEntries(Object.entries(cluster).filter(([name]) => !name.startsWith('sasl.')))
    for (const config of [cluster, { ...tls, ${oauth} }]) {
      const producer = new confluent.KafkaJS.Kafka(config).producer({ 'enable.idempotence': true })
      await producer.connect()
      await producer.send({ topic: 'alice', messages: [{ value: config['sasl.mechanism'] }] })
      await producer.disconnect()
    }`
  await runOrThrow(process.execPath, ['--input-type=module', '-e', script], { cwd: directory, timeoutMs })
  assert.equal(await node.administer('consume', 'alice', '--until-end', '--quiet'), 'SCRAM-SHA-512\nOAUTHBEARER\n')
}
