// Tests the search of a whole topic, which finds what the message list's filter would need many pages to reach.

import kafkajs from 'kafkajs'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

const TOPIC = 'app-logs'

export function searchTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'search: the whole topic, by words, phrase and period', run: () => wholeTopic(bench) },
    { name: 'search: the key index finds a message that the list has not reached', run: () => indexedKey(bench) },
  ]
}

async function indexedKey({ console }: ConsoleFixture): Promise<void> {
  await console.api('/topics', 'POST', { name: 'indexed', partitions: 1, configs: { 'chronik.key.index': 'true' } })
  const records = Array.from({ length: 600 }, (_, i) => ({ key: `k${i}`, value: `state of ${i}` }))
  await console.api('/topics/indexed/records/batch', 'POST', { records })
  await console.go('messages/indexed?key=k7')
  await console.shows('None of the newest messages matches')
  await console.shows('state of 7')
}

async function fillTopic({ console, cluster }: ConsoleFixture): Promise<void> {
  await console.api('/topics', 'POST', { name: TOPIC, partitions: 1 })
  const { Kafka, logLevel } = kafkajs
  const producer = new Kafka({ brokers: cluster.bootstrap().split(','), logLevel: logLevel.NOTHING }).producer()
  const messages = [
    { value: "LOGIN timeout for O'Brien", timestamp: String(Date.now() - 2 * 3_600_000) },
    { key: 'login', value: 'failed', headers: { cause: 'Timeout' } },
    ...Array.from({ length: 3000 }, (_, i) => ({ value: `login ${i} succeeded` })),
  ]
  await producer.connect()
  try {
    await producer.send({ topic: TOPIC, messages })
  } finally {
    await producer.disconnect()
  }
}

function showsOffsets(console: ConsolePage, wanted: readonly number[]): Promise<void> {
  const shown = async (): Promise<number[]> => (await console.rows('Result')).map((cells) => Number(cells[2]))
  return console.same('the offsets', shown, async () => wanted)
}

async function wholeTopic(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const { page } = console
  const search = async (words: string): Promise<void> => {
    await console.fill('Words or', words)
    await page.keyboard.press('Enter')
  }
  const follow = (name: string) => page.getByRole('link', { name, exact: true }).click()
  await fillTopic(bench)
  await console.go(`messages/${TOPIC}`)
  await console.fill('Find text in messages', 'timeout login')
  await follow('Search whole topic')
  await showsOffsets(console, [0, 1])
  await console.shows('2 messages; scanned 3,002 records')
  await page.getByLabel('Period').selectOption('1h')
  await showsOffsets(console, [1])
  await search('"login timeout" o\'brien')
  await console.shows('No message matches')
  await page.getByLabel('Period').selectOption('')
  await showsOffsets(console, [0])
  await console.press('Row 1')
  await follow('Show in the message list')
  await page.getByRole('button', { name: 'Message 0 of partition 0' }).waitFor()

  await console.go(`topics/${TOPIC}`)
  await follow('Search')
  await search('succeeded')
  await console.shows('The result is truncated after 500 messages')
  await follow('Edit as SQL')
  await console.press('Run')
  await console.shows('3,000 rows;')
}
