// The image's tools against a node in this process. `npm run compat -- image-tools` compares far more of them with Kafka's own.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, before, test } from 'node:test'
import { usageError } from '#foundation/base/failure.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Chronik } from '#node/server/chronik.ts'
import { parseScramArgument } from '#commands/cli/options/kafka-env/scram-arguments.ts'
import { runTool, type ToolOutcome, type ToolSetup } from './testing/run-tool.ts'

let node: Chronik
before(async () => {
  const config = {
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 1,
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:ANONYMOUS',
  }
  node = await Chronik.start({ config, http: { host: '127.0.0.1', port: 0 } })
})
after(() => node.stop())

const run = (line: string, setup?: ToolSetup): Promise<ToolOutcome> =>
  runTool([...line.split(' '), '--bootstrap-server', node.bootstrap], setup)

async function out(line: string, setup?: ToolSetup): Promise<string> {
  const outcome = await run(line, setup)
  assert.equal(outcome.status, 0, `${line}: ${outcome.err}`)
  return outcome.out
}

/** The cells of a table, without its heading. */
const rows = (table: string): string[] =>
  table
    .trim()
    .split('\n')
    .slice(1)
    .map((line) => line.trim().replaceAll(/ +/g, ' '))

test('a CRLF file with headers and keys is stored without carriage returns', async () => {
  const parse = '--property parse.headers=true --property parse.key=true --property null.marker=-'
  await out(`kafka-console-producer --topic seeded ${parse}`, { input: 'a:1,b:-\tk\topen\r\n-\t-\t-\r\n' })
  const print = '--property print.headers=true --property print.key=true --property null.literal=NIL'
  const printed = await out(`kafka-console-consumer --topic seeded --partition 0 --offset 0 --max-messages 2 ${print}`)
  assert.equal(printed, 'a:1,b:NIL\tk\topen\nNO_HEADERS\tNIL\tNIL\n')
})

test('the producer fails if a record is refused, and says what was written', async () => {
  await out('kafka-topics --create --topic keyed --config cleanup.policy=compact')
  const { status, err } = await run('kafka-console-producer --topic keyed', { input: 'no key\n' })
  assert.equal(status, 1)
  assert.match(err, /0 records written, 1 not written/)
})

test('adding partitions goes on without consent, and warns only if the topic is compacted', async () => {
  for (const policy of ['compact', 'delete']) {
    await out(`kafka-topics --create --topic grown --partitions 1 --config cleanup.policy=${policy}`)
    await out('kafka-console-producer --topic grown --property parse.key=true', { input: 'a\t1\n' })
    const outcome = await run('kafka-topics --alter --topic grown --partitions 2')
    assert.deepEqual([outcome.status, outcome.out], [0, ''])
    assert.match(outcome.err, policy === 'compact' ? /warning: .*is compacted, and more partitions/ : /^$/)
    await out('kafka-topics --delete --topic grown')
  }
})

test('a group commits what it has printed and its other positions, and can be reset and deleted', async () => {
  await out('kafka-topics --create --topic orders --partitions 2')
  await out('kafka-console-producer --topic orders --property parse.key=true', { input: 'a\t1\na\t2\na\t3\n' })
  assert.equal(
    await out('kafka-console-consumer --include ord.* --group depot --from-beginning --max-messages 2'),
    '1\n2\n',
  )
  const offsets = async (): Promise<string[]> => rows(await out('kafka-consumer-groups --describe --group depot'))
  assert.deepEqual(await offsets(), ['depot orders 0 2 3 1 - - -', 'depot orders 1 0 0 0 - - -'])
  const reset = 'kafka-consumer-groups --reset-offsets --group depot'
  assert.equal(await out(`${reset} --all-topics --to-latest --export`), 'orders,0,3\norders,1,0\n\n')
  assert.equal((await offsets())[0], 'depot orders 0 2 3 1 - - -')
  await out(`${reset} --from-file plan --execute`, {
    readFile: async () => Buffer.from('\uFEFF"orders", 0, 1\r\n\r\n'),
  })
  await out('kafka-consumer-groups --delete-offsets --group depot --topic orders:1')
  assert.equal(
    await out(`${reset} --topic orders:1 --topic orders --to-current --export`),
    'orders,0,1\norders,1,0\n\n',
  )
  assert.match(await out(`${reset} --topic orders:7 --topic none:0 --to-latest`), /"orders-7,none-0" do not exist/)
  assert.deepEqual(await offsets(), ['depot orders 0 1 3 2 - - -'])
  assert.match(await out('kafka-consumer-groups --delete --group depot'), /was successful/)
  assert.match(await out('kafka-consumer-groups --delete --group depot'), /GroupIdNotFoundException/)
})

test('a pattern also covers the topics that appear later, without repeating records', async () => {
  await out('kafka-console-producer --topic late-1', { input: 'one\n' })
  const consumed = out('kafka-console-consumer --include late-.* --group late --from-beginning --max-messages 2')
  await eventually(async () => (await out('kafka-consumer-groups --describe --group late')).includes('late-1'))
  await out('kafka-console-producer --topic late-2', { input: 'two\n' })
  assert.deepEqual((await consumed).split('\n').toSorted(), ['', 'one', 'two'])
})

test('offsets are listed, and records deleted', async () => {
  await out('kafka-console-producer --topic log', { input: 'a\nb\nc\n' })
  const readFile = async () => Buffer.from('{"partitions": [{"topic": "log", "partition": 0, "offset": 2}]}')
  assert.match(await out('kafka-delete-records --offset-json-file f', { readFile }), /log-0\tlow_watermark: 2\n$/)
  assert.equal(await out('kafka-get-offsets --topic log'), 'log:0:3\n')
  assert.equal(await out('kafka-run-class kafka.tools.GetOffsetShell --topic log --time -2'), 'log:0:2\n')
})

test('ACLs are removed only after a yes', async () => {
  await out('kafka-acls --add --allow-principal User:ann --consumer --topic a --group g')
  const operations = async (): Promise<unknown> => (await out('kafka-acls --list')).match(/(?<=name=|operation=)\w+/g)
  assert.equal((await run('kafka-acls --remove --topic a')).status, 1)
  assert.equal((await run('kafka-acls --remove --topic a --operation Read --force')).status, 1)
  assert.deepEqual(await operations(), ['g', 'READ', 'a', 'DESCRIBE', 'READ'])
  await out('kafka-acls --remove --topic a --group g', { input: 'n\r\ny\r\n' })
  assert.deepEqual(await operations(), ['a', 'DESCRIBE', 'READ'])
})

test('names and defaults pair with entity types in the order of the command line', async () => {
  const entity = '--entity-type clients --entity-type users --entity-default --entity-name ann'
  await out(`kafka-configs --alter ${entity} --add-config producer_byte_rate=10485760`)
  const described = await out('kafka-configs --describe --user ann --client-defaults')
  assert.equal(
    described,
    "Quota configs for user-principal 'ann', the default client-id are producer_byte_rate=1.048576E7\n",
  )
})

test("Kafka 2's kafka-topics changes configs through the node of its container", async () => {
  await out('kafka-topics --create --topic old --config segment.ms=9000')
  const line =
    'kafka-topics --zookeeper zookeeper:2181 --alter --topic old --config retention.ms=60000 --delete-config segment.ms'
  const { status, err } = await runTool(line.split(' '), {
    environment: { KAFKA_LISTENERS: `PLAINTEXT://${node.bootstrap}` },
  })
  assert.equal(status, 0, err)
  assert.match(await out('kafka-topics --describe --topic old'), /Configs: retention.ms=60000\n/)
})

test("users that a script creates before its container's node starts are kept for the node", async () => {
  const closed = `127.0.0.1:${await freePorts(1)}`
  let file: string | undefined
  const setup: ToolSetup = {
    environment: { KAFKA_LISTENERS: `PLAINTEXT://${closed}` },
    readFile: async (path) =>
      file === undefined ? Promise.reject(usageError(`there is no file ${path}`)) : Buffer.from(file),
    writeSecret: async (_path, text) => void (file = text),
  }
  const statusOf = async (line: string): Promise<number> => (await runTool(line.split(' '), setup)).status
  const alter = `kafka-configs --zookeeper ${closed} --alter --user`
  assert.equal(await statusOf('kafka-storage format --add-scram SCRAM-SHA-256=[name=bob,password=b]'), 0)
  assert.equal(
    await statusOf(`${alter} ann --add-config SCRAM-SHA-256=[password=old],SCRAM-SHA-512=[password="a=b"]`),
    0,
  )
  assert.equal(await statusOf(`${alter} ann --add-config SCRAM-SHA-256=[password=new]`), 0)
  assert.equal(await statusOf(`${alter} ann --add-config SCRAM-SHA-256=[password=a,b]`), 1)
  assert.equal(await statusOf(`${alter} ann --add-config producer_byte_rate=1000`), 1)
  assert.deepEqual(
    file?.split('\n').map((line) => Object.values(parseScramArgument(line)).join(' ')),
    ['bob b SCRAM-SHA-256', 'ann new SCRAM-SHA-256', 'ann "a=b" SCRAM-SHA-512'],
  )
})

test("kafka-configs changes a broker's log level", async () => {
  await out('kafka-configs --alter --entity-type broker-loggers --entity-name 1 --add-config root=ERROR')
  assert.match(await out('kafka-configs --describe --broker-logger 1'), /broker-logger 1 are:\n {2}root=ERROR /)
  await out('kafka-configs --alter --broker-logger 1 --add-config root=WARN')
})

test('what is not supported is an error that names it, without a password', async () => {
  for (const [line, message] of Object.entries({
    'kafka-console-producer --topic a --socket-buffer-size 1': /unknown option '--socket-buffer-size'/,
    'kafka-console-consumer --topic a --value-deserializer my.Own': /can't run the Java class my.Own/,
    'kafka-console-consumer --topic a --consumer-property auto.offset.reset=none': /auto.offset.reset/,
    'kafka-configs --describe --entity-type client-metrics': /client-metrics is not supported/,
    'kafka-configs --describe --entity-type broker-loggers': /needs --entity-name/,
    'kafka-configs --alter --user a --add-config SCRAM-SHA-256=password=se,cret': /^(?![^]*cret)--add-config needs/,
    'kafka-consumer-groups --list --to-earliest': /--to-earliest cannot be used with --list/,
    'kafka-run-class kafka.tools.DumpLogSegments --files a': /no JVM to run kafka.tools.DumpLogSegments/,
  })) {
    const { status, err } = await run(line)
    assert.equal(status, 1, line)
    assert.match(err, message)
  }
})

test('a tool says once why it waits for a broker, and continues when the broker starts', async (t) => {
  const port = await freePorts(1)
  const said: string[] = []
  const listing = runTool(['kafka-topics', '--list', '--bootstrap-server', `127.0.0.1:${port}`], {
    say: (text) => void said.push(text),
  })
  await eventually(() => said.length > 0)
  const late = await Chronik.start({ listeners: [{ name: 'PLAINTEXT', host: '127.0.0.1', port }] })
  t.after(() => late.stop())
  assert.equal((await listing).status, 0)
  assert.match(said[0]!, /^warning: still trying to connect: nothing listens at 127/)
  assert.deepEqual(said, [...new Set(said)])
})

test('cub succeeds only if the service is there', async (t) => {
  const connect = createServer(({ url }, response) => response.writeHead(url === '/' ? 200 : 404).end())
  await once(connect.listen(0, '127.0.0.1'), 'listening')
  t.after(() => connect.close().closeAllConnections())
  const { port } = connect.address() as AddressInfo
  const statusOf = async (line: string): Promise<number> => (await runTool(`cub ${line}`.split(' '))).status
  const closed = await freePorts(1)
  const lines = [
    `kafka-ready -b ${node.bootstrap} 1 0`,
    `kafka-ready -b ${node.bootstrap} 2 0`,
    `zk-ready ${node.bootstrap}/a 0`,
    `zk-ready 127.0.0.1:${closed} 0`,
    `connect-ready 127.0.0.1 ${port} 0`,
    `kr-ready 127.0.0.1 ${port} 0`,
    `sr-ready 127.0.0.1 ${closed} 0`,
  ]
  assert.deepEqual(await Promise.all(lines.map(statusOf)), [0, 1, 0, 1, 0, 1, 1])
})
