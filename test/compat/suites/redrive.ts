// `chronik group redrive` with dead letters that other programs wrote: Spring Kafka's on the server under test, and those of Apache
// Kafka's share groups on Apache Kafka.

import assert from 'node:assert/strict'
import path from 'node:path'
import { KafkaServer } from '../../../harness/kafka/kafka-server.ts'
import { waitFor } from '../../../harness/wait.ts'
import { prepareJavaLauncher } from '../ecosystem/java.ts'
import { Shell } from '../sql/shell.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const RECORDS = [0, 1, 2].map((n) => ({ key: `k${n}`, value: `{"n":${n}}`, headers: { trace: `t${n}` } }))
const INPUT = RECORDS.map((record) => `${JSON.stringify(record)}\n`).join('')

export const redriveSuite: Suite = {
  name: 'redrive',
  needs: ['java'],
  tests: (context) => [
    { name: "Spring Kafka's dead letters", timeoutMs: 300_000, run: () => spring(context) },
    { name: "Apache Kafka's dead letters, on Apache Kafka", timeoutMs: 300_000, run: () => kafka(context) },
  ],
}

async function spring(context: SuiteContext): Promise<void> {
  const { bootstrap } = context.server
  const shell = new Shell(context, 'redrive-spring', { CHRONIK_BOOTSTRAP: bootstrap })
  const [topic, group] = [context.topic('orders'), context.topic('billing')]
  await context.createTopics({ topic, numPartitions: 1 }, { topic: `${topic}-dlt`, numPartitions: 1 })
  await shell.out(`chronik produce ${topic} --json`, INPUT)
  const java = await prepareJavaLauncher(context, 'spring', 'SpringDeadLetters')
  await java(bootstrap, topic, `${topic}-dlt`, group, '3').says(/dead letters written/, 120_000)
  assert.equal(await shell.out(`chronik group redrive another --from ${topic}-dlt --json`), '')
  await checkRedrive(shell, topic, `${group} --from ${topic}-dlt`, RECORDS)
}

async function kafka(context: SuiteContext): Promise<void> {
  const server = new KafkaServer({
    directory: path.join(context.directory, 'redrive-kafka'),
    port: await context.freePorts(2),
    settings: ['offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic'].map(
      (name) => `${name}.num.partitions=1`,
    ),
  })
  await server.start()
  context.afterSuite(() => server.kill())
  const shell = new Shell(context, 'redrive-kafka-shell', { CHRONIK_BOOTSTRAP: server.bootstrap })
  await shell.out(
    `chronik topic create jobs && chronik topic create dlq.jobs --config errors.deadletterqueue.group.enable=true &&
    chronik group alter workers -c share.auto.offset.reset=earliest -c errors.deadletterqueue.topic.name=dlq.jobs \\
      -c errors.deadletterqueue.copy.record.enable=true && chronik produce jobs --json`,
    INPUT,
  )
  await shell.out(`chronik consume jobs --share workers --max 3 --exec -- sh -c 'exit 65'`)
  const letters = async () => (await shell.out('chronik consume dlq.jobs --until-end --json')).split('\n').length - 1
  await waitFor('the dead letters', 30_000, async () => (await letters()) === 3, 1_000)
  await checkRedrive(shell, 'jobs', 'workers', [{ ...RECORDS[0]!, headers: {} }, ...RECORDS.slice(1)])
}

/** Deletes the first original, so that its copy is sent. A filtered redrive and two full ones must send each record once. */
async function checkRedrive(shell: Shell, topic: string, words: string, expected: readonly object[]): Promise<void> {
  await shell.out(`chronik topic trim ${topic} --before 1 --yes`)
  const outcomes = async (options: string) =>
    linesOf<{ outcome: string }>(await shell.out(`chronik group redrive ${words} --execute --json ${options}`)).map(
      ({ outcome }) => outcome,
    )
  assert.deepEqual(await outcomes('--where n=1'), ['original'])
  assert.deepEqual(await outcomes(''), ['copy', 'original'])
  assert.deepEqual(await outcomes(''), [])
  const sent = linesOf<(typeof RECORDS)[number]>(
    await shell.out(`chronik consume ${topic} --from 3 --until-end --json`),
  )
  const contents = sent.map(({ key, value, headers }) => ({
    key,
    value,
    headers: Object.fromEntries(Object.entries(headers).filter(([name]) => !name.startsWith('chronik-'))),
  }))
  assert.deepEqual(
    contents.toSorted((a, b) => a.key.localeCompare(b.key)),
    expected,
  )
}

const linesOf = <Row>(text: string): Row[] =>
  text.split('\n').flatMap((line) => (line ? [JSON.parse(line) as Row] : []))
