// Tests that MirrorMaker 2 with default settings copies topics, configs, records and group offsets from Kafka to the server.
// MirrorMaker logs an error for anything that the server rejects.

import { mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import kafkajs from 'kafkajs'
import { waitFor } from '../../../harness/wait.ts'
import { KafkaServer } from '../../../harness/kafka/kafka-server.ts'
import { equal } from '../clients/host.ts'
import { startMirrorMaker } from '../../../harness/kafka/mirror-maker.ts'
import type { SuiteContext, Suite } from '../suite.ts'

const START_MS = 90_000
const GROUP = 'shop'
/** Common topic configs that MirrorMaker must be able to copy from Kafka. */
const CONFIGS = { 'retention.ms': '123456789', 'flush.messages': '10000', 'segment.ms': '3600000' }

export const mirrorSuite: Suite = {
  name: 'mirror',
  needs: ['java'],
  tests: (context) => [
    {
      name: 'topics go there and back with all configs, and MirrorMaker 2 copies a cluster without an error',
      timeoutMs: 3 * START_MS,
      run: () => mirror(context),
    },
  ],
}

async function mirror(context: SuiteContext): Promise<void> {
  const directory = path.join(context.directory, 'mirror')
  mkdirSync(directory, { recursive: true })
  const options = { directory: path.join(directory, 'kafka'), port: await context.freePorts(2) }
  const source = new KafkaServer(options)
  await source.start()
  try {
    const topic = context.topic('orders')
    await fill(source.bootstrap, topic)
    const [from, to] = [source.bootstrap, context.server.bootstrap]
    await copyTopic(from, to, { name: topic, copy: `${topic}-copy` })
    await copyTopic(to, from, { name: `${topic}-copy`, copy: `${topic}-again` })
    const maker = await startMirrorMaker(directory, from, to)
    try {
      await compare(context, `old.${topic}`)
    } finally {
      await maker.program.kill()
    }
    const errors = readFileSync(maker.log, 'utf8').match(/^.*(ERROR|Could not).*$/gm) ?? []
    equal(errors.join('\n'), '', 'errors of MirrorMaker')
  } finally {
    await source.stop()
  }
}

const clientOf = (bootstrap: string): kafkajs.Kafka =>
  new kafkajs.Kafka({ brokers: [bootstrap], logLevel: kafkajs.logLevel.NOTHING })

async function fill(bootstrap: string, topic: string): Promise<void> {
  const kafka = clientOf(bootstrap)
  const admin = kafka.admin()
  const configEntries = Object.entries(CONFIGS).map(([name, value]) => ({ name, value }))
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: 1, configEntries }] })
  const producer = kafka.producer()
  await producer.connect()
  await producer.send({ topic, messages: [{ value: 'a' }, { value: 'b' }, { value: 'c' }] })
  await producer.disconnect()
  const partitions = [{ partition: 0, offset: '3' }]
  await admin.setOffsets({ groupId: GROUP, topic, partitions })
  await admin.disconnect()
}

/** Copies a topic as admin UIs do: with every config that DescribeConfigs returns, regardless of its source. */
async function copyTopic(
  from: string,
  to: string,
  { name, copy }: { readonly name: string; readonly copy: string },
): Promise<void> {
  const [source, target] = [clientOf(from).admin(), clientOf(to).admin()]
  await Promise.all([source.connect(), target.connect()])
  const resources = [{ type: kafkajs.ConfigResourceTypes.TOPIC, name }]
  const described = await source.describeConfigs({ resources, includeSynonyms: false })
  const configs = described.resources[0]?.configEntries ?? []
  const configEntries = configs.map((one) => ({ name: one.configName, value: one.configValue }))
  await target.createTopics({ topics: [{ topic: copy, numPartitions: 1, configEntries }] })
  await Promise.all([source.disconnect(), target.disconnect()])
}

/** Waits until the topic's configs, records and group offsets have been mirrored. */
async function compare(context: SuiteContext, topic: string): Promise<void> {
  await context.withAdmin(async (admin) => {
    const described = async (): Promise<Record<string, string>> => {
      const type = kafkajs.ConfigResourceTypes.TOPIC
      const configNames = Object.keys(CONFIGS)
      const resources = [{ type, name: topic, configNames }]
      const { resources: found } = await admin.describeConfigs({ resources, includeSynonyms: false })
      const entries = found[0]?.configEntries ?? []
      return Object.fromEntries(entries.map((one) => [one.configName, one.configValue]))
    }
    await waitFor(`the topic ${topic}`, 2 * START_MS, async () => (await admin.listTopics()).includes(topic))
    await waitFor(`the configs of ${topic}`, START_MS, async () => {
      const configs = await described()
      const isSame = Object.entries(CONFIGS).every(([name, value]) => configs[name] === value)
      return isSame
    })
    await waitFor(`the records of ${topic}`, START_MS, async () => {
      const [end] = await admin.fetchTopicOffsets(topic)
      return end?.high === '3'
    })
    await waitFor(`the offsets of ${GROUP}`, START_MS, async () => {
      const [offsets] = await admin.fetchOffsets({ groupId: GROUP, topics: [topic] })
      // MirrorMaker translates offsets conservatively, so the result may be lower than the original.
      return Number(offsets?.partitions[0]?.offset) > 0
    })
  })
}
