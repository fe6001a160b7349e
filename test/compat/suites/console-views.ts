// Compares each console view with the responses of the admin API.

import kafkajs from 'kafkajs'
import { waitFor } from '../../../harness/wait.ts'
import type {
  ChaosReport,
  ClusterEvent,
  ClusterStatus,
  ConfigEntry,
  GroupDetail,
  GroupRow,
  TopicDetail,
  TopicRow,
} from '../../../console/api/types.ts'
import { bytes, count, pluralize } from '../../../console/words/format.ts'
import { check, equal } from '../clients/host.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

const TOPICS = 60

export function viewTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'overview: nodes, leaders and the sentence', run: () => overview(bench) },
    { name: 'topics: list, order, search and pages', run: () => topics(bench) },
    { name: 'a topic: partitions and settings', run: () => topic(bench) },
    { name: 'groups: lag, members and offsets', run: () => groups(bench) },
    { name: 'traffic: a client id is shown as text', run: () => traffic(bench) },
    { name: 'events', run: () => events(bench) },
    { name: 'settings of a node', run: () => configs(bench) },
    { name: 'chaos reports', run: () => chaos(bench) },
  ]
}

async function overview({ console }: ConsoleFixture): Promise<void> {
  await console.go('')
  await console.shows('3 of 3 nodes are up')
  await console.shows('One node can fail without stopping them.')
  const cards = console.page.locator('article.node .share > span')
  await console.same(
    'leaderships',
    () => cards.allInnerTexts(),
    async () => {
      const { nodes, partitions } = await console.api<ClusterStatus>('/cluster')
      return nodes.map(({ leaders }) => `leader of ${count(leaders)} of ${pluralize(partitions.total, 'partition')}`)
    },
  )
  equal(await console.page.locator('.chart canvas').count(), 4, 'charts')
}

async function topics({ console }: ConsoleFixture): Promise<void> {
  for (let i = 0; i < TOPICS; i++) {
    await console.api('/topics', 'POST', { name: `view-${i}`, partitions: 1 + (i % 3) })
  }
  const names = async (): Promise<string[]> => (await console.rows('Topics')).map(([name = '']) => name)
  const list = async (): Promise<readonly TopicRow[]> =>
    (await console.api<{ topics: readonly TopicRow[] }>('/topics?limit=1000')).topics
  await console.go('topics')
  const byNumber = Array.from({ length: TOPICS }, (_, i) => `view-${i}`)
  await console.same('the first page', names, async () => byNumber.slice(0, 50))
  await console.press('Next')
  await console.same('the second page', names, async () => byNumber.slice(50))
  await console.press(/^Partitions/)
  await console.press('Previous')
  await console.same(
    'the largest first',
    async () => (await console.rows('Topics')).map((cells) => cells[2]),
    async () =>
      (await list())
        .map(({ partitions }) => partitions)
        .toSorted((a, b) => b - a)
        .slice(0, 50)
        .map(String),
  )
  await console.fill('Find a topic', 'VIEW-5')
  await console.same(
    'found by name',
    async () => (await names()).toSorted(),
    async () =>
      (await list())
        .map(({ name }) => name)
        .filter((name) => name.includes('view-5'))
        .toSorted(),
  )
  await console.fill('Find a topic', 'nowhere')
  await console.shows('No topic has “nowhere” in its name')
}

async function topic({ console }: ConsoleFixture): Promise<void> {
  await console.api('/topics', 'POST', { name: 'placed', partitions: 3 })
  await console.go('topics/placed')
  await console.same(
    'partitions',
    () => console.rows('Partitions'),
    async () => {
      const { partitionsDetail } = await console.api<TopicDetail>('/topics/placed')
      return partitionsDetail.map(({ partition, leader, replicas, isr, ...at }) => [
        String(partition),
        `node ${leader}`,
        replicas
          .map((id) => `${id}, ${id === leader ? 'leader' : isr.includes(id) ? 'in sync' : 'out of sync'}`)
          .join(''),
        count(at.logStart),
        count(at.highWatermark),
        bytes(at.bytes),
      ])
    },
  )
  equal(await console.page.getByLabel('Edit retention.ms').count(), 0, 'default configs before they are unfolded')
  await console.press(/^Show \d+ defaults$/)
  await console.press('Edit retention.ms')
  await console.fill('Value', 'soon')
  await console.press(/^Save$/)
  await console.page.getByRole('alert').waitFor()
  equal(console.complaints(/status of 400/), [], 'complaints but for the refusal')
  await console.fill('Value', '3600000')
  await console.press(/^Save$/)
  await console.shows('topic override')
  const { configs: set } = await console.api<TopicDetail>('/topics/placed')
  equal(set['retention.ms'], '3600000', 'retention.ms')
  await console.api('/topics/placed/records', 'POST', { value: 'kept' })
  await console.press('Edit retention.ms')
  await console.fill('Value', '1800000')
  await console.press(/^Save$/)
  await console.shows('none of its 1 record is due for deletion yet')
  equal((await console.api<TopicDetail>('/topics/placed')).configs, set, 'configs before the consent')
  await console.press('Change it')
  await console.shows(/30 min/)
}

async function traffic({ console, cluster }: ConsoleFixture): Promise<void> {
  await console.api('/topics', 'POST', { name: 'busy', partitions: 1 })
  await console.go('topics/busy')
  await console.shows('Messages in')
  await console.page.getByRole('link', { name: 'Top clients' }).click()
  const clientId = '<b>shop</b>'
  const producer = new kafkajs.Kafka({
    clientId,
    brokers: cluster.bootstrap().split(','),
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer()
  await producer.connect()
  try {
    await producer.send({ topic: 'busy', messages: [{ value: 'a' }] })
  } finally {
    await producer.disconnect()
  }
  await console.same(
    'the producers',
    async () => (await console.rows('Producers')).map((cells) => cells.slice(0, 3)),
    async () => [[clientId, 'User:ANONYMOUS', 'busy']],
  )
}

async function groups({ console, cluster }: ConsoleFixture): Promise<void> {
  await console.api('/topics', 'POST', { name: 'read', partitions: 1 })
  for (let i = 0; i < 5; i++) {
    await console.api('/topics/read/records', 'POST', { value: `message ${i}` })
  }
  const { Kafka, logLevel } = kafkajs
  const kafka = new Kafka({ brokers: cluster.bootstrap().split(','), logLevel: logLevel.NOTHING })
  const consumer = kafka.consumer({ groupId: 'readers' })
  await consumer.connect()
  await consumer.subscribe({ topic: 'read', fromBeginning: true })
  const read = new Set<string>()
  await consumer.run({ eachMessage: async ({ message }) => void read.add(message.offset) })
  await waitFor('five messages', 20_000, () => read.size === 5)
  await console.go('groups')
  const listed = async (): Promise<unknown> => {
    const { groups: all } = await console.api<{ groups: readonly GroupRow[] }>('/groups')
    return all.map((group) => [group.id, group.members, `node ${group.coordinator}`])
  }
  const shown = async (): Promise<unknown> =>
    (await console.rows('Consumer groups')).map((cells) => [cells[0], Number(cells[3]), cells[5]])
  await console.same('groups', shown, listed)
  await consumer.disconnect()
  await console.api('/topics/read/records', 'POST', { value: 'unread' })
  await console.page.getByRole('link', { name: 'readers' }).click()
  await console.same(
    'offsets',
    async () => (await console.rows('Offsets')).map((cells) => cells.slice(0, 6)),
    async () => {
      const { offsets } = await console.api<GroupDetail>('/groups/readers')
      return offsets.map((at) => [
        at.topic,
        String(at.partition),
        count(at.committed),
        count(at.end),
        count(at.lag),
        '',
      ])
    },
  )
  await console.press('Reset offsets')
  await console.page.getByLabel('Reset to').selectOption('earliest')
  await console.same(
    'the dry run',
    () => console.rows('New offsets'),
    async () => [['0', '0 to 6', '5', '0']],
  )
  await console.press(/^Reset$/)
  await console.same(
    'the offset after the reset',
    async () => (await console.rows('Offsets'))[0]?.[2],
    async () => '0',
  )
}

async function events({ console }: ConsoleFixture): Promise<void> {
  await console.go('events')
  const shown = console.page.locator('.events li')
  const all = async (): Promise<readonly ClusterEvent[]> =>
    (await console.api<{ events: readonly ClusterEvent[] }>('/events?limit=3000')).events
  await console.same(
    'how many',
    () => shown.count(),
    async () => Math.min(200, (await all()).length),
  )
  await console.page.getByLabel('Kind').selectOption('node')
  await console.same(
    'those of nodes',
    async () => (await shown.locator('.who').allInnerTexts()).toSorted(),
    async () =>
      (await all())
        .filter(({ kind }) => kind === 'node')
        .map(({ nodeId }) => `from node ${nodeId}`)
        .toSorted(),
  )
}

async function configs({ console }: ConsoleFixture): Promise<void> {
  await console.go('configs')
  const names = console.page.locator('.configs code')
  const { configs: all } = await console.api<{ configs: readonly ConfigEntry[] }>('/configs?node=2')
  await console.page.getByLabel('Node', { exact: true }).selectOption('2')
  await console.same(
    'settings',
    () => names.allInnerTexts(),
    async () => all.map(({ name }) => name),
  )
  await console.fill('Find a config by name or description', 'rack')
  const found = await names.allInnerTexts()
  check(found.includes('broker.rack') && found.length < all.length, found.join())
}

async function chaos({ console }: ConsoleFixture): Promise<void> {
  await console.go('chaos')
  const [report] = (await console.api<{ reports: readonly ChaosReport[] }>('/chaos')).reports
  check(report !== undefined, 'the API lists no report')
  await console.same(
    'the report',
    async () => (await console.rows('Chaos reports')).map((cells) => cells.slice(1, 5)),
    async () => [[report.scenario, report.verdict.headline, count(report.acknowledged), `${report.anomalies}`]],
  )
  const opened = console.page.context().waitForEvent('page')
  await console.page.locator('td a').click()
  const page = await opened
  await page.getByText(report.verdict.headline).first().waitFor()
  await page.close()
}
