// `npm run screenshots`: takes the screenshots for the README and docs, of the console on a real cluster under load and of a `chronik
// chaos` report.
//   --seconds N (100): how long the load runs beforehand, which is what the charts show
//   --console-only: skips the chaos report
//   --only NAME: takes one picture of the console, such as console-queue

import { mkdirSync, mkdtempSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import kafkajs from 'kafkajs'
import type { Browser, Page } from 'playwright-core'
import { install } from '../../harness/install/provide.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { screenshotChaosReport } from './screenshot-report.ts'

const images = path.join(import.meta.dirname, '../..', 'docs', 'images')
const PORT_BASE = 19_600
/** The browser shares the machine with three nodes and their load. */
const PAGE_MS_MAX = 60_000

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    seconds: { type: 'string', default: '100' },
    'console-only': { type: 'boolean' },
    only: { type: 'string' },
  },
})

interface Picture {
  readonly name: string
  readonly place: string
  readonly dark?: boolean
  readonly height?: number
  readonly prepare?: (http: string) => Promise<void>
  readonly before?: (page: Page) => Promise<void>
}

const QUERY = `SELECT time_bucket(INTERVAL 2 SECOND, _kafka_timestamp) AS time,
       goods, sum(price) AS revenue
FROM orders
WHERE goods IN ('chair', 'lamp', 'table')
GROUP BY ALL
ORDER BY time, goods`

const PAYMENT = '{"order":4711,"amount":12.5,"currency":"EURO"}'

const pictures: readonly Picture[] = [
  { name: 'console-overview', place: '', height: 1010 },
  {
    name: 'console-messages',
    place: 'messages/orders',
    dark: true,
    before: async (page) => page.locator('tbody tr').nth(2).click(),
  },
  {
    name: 'console-query',
    place: `query?sql=${encodeURIComponent(QUERY)}`,
    height: 820,
    before: async (page) => {
      await page.getByRole('button', { name: 'Columns of orders' }).click()
      await page.getByRole('button', { name: 'Run' }).click()
      await page.locator('.chart canvas').waitFor()
      await page.getByRole('button', { name: 'price' }).waitFor()
    },
  },
  {
    name: 'console-resend',
    place: 'messages/dlq.payments',
    prepare: addDeadLetter,
    before: async (page) => {
      await page.locator('.opener').click()
      await page.getByRole('button', { name: 'Send again' }).click()
      await page.getByLabel('To topic').fill('payments')
      await page.getByRole('button', { name: 'Edit value', exact: true }).click()
      await page.getByLabel('New value').fill(PAYMENT.replace('EURO', 'EUR'))
      await page.getByRole('button', { name: 'Remove these headers' }).waitFor()
    },
  },
  { name: 'console-acls', place: 'acls', height: 780 },
  { name: 'console-queue', place: 'queues/emails', height: 960, prepare: fillQueue },
]

/** Enables an authorizer for the ACL screenshot. The clients do not authenticate, so the anonymous user is made a super user. */
const settings = [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'chronik.sql.enable=true',
].flatMap((setting) => ['--set', setting])

const acls = [
  { principal: 'User:analytics', operation: 'read', name: '*' },
  { principal: 'User:analytics', operation: 'read', name: 'payments', permission: 'deny' },
  { principal: 'User:billing', operation: 'read', name: 'billing', resource: 'group' },
  { principal: 'User:billing', operation: 'read', name: 'orders' },
  { principal: 'User:billing', operation: 'write', name: 'invoices', prefix: true },
  { principal: 'User:shop', operation: 'write', name: 'orders', host: '10.0.4.17' },
]

async function createAcls(http: string): Promise<void> {
  for (const given of acls) {
    const acl = { host: '*', permission: 'allow', resource: 'topic', prefix: false, ...given }
    await call(http, '/acls', { acl })
  }
}

async function call<T>(http: string, route: string, body: object, method = 'POST'): Promise<T> {
  const headers = { 'content-type': 'application/json' }
  const answer = await fetch(`${http}/api/v1${route}`, { method, headers, body: JSON.stringify(body) })
  const text = await answer.text()
  if (!answer.ok) throw new Error(text)
  return JSON.parse(text || 'null') as T
}

async function addDeadLetter(http: string): Promise<void> {
  const headers = [
    { key: '__dlq.errors.topic', value: 'payments' },
    { key: '__dlq.errors.message', value: 'unknown currency: EURO' },
  ]
  await call(http, '/topics', { name: 'dlq.payments', partitions: 1 })
  await call(http, '/topics/dlq.payments/records', { key: 'customer-17', value: PAYMENT, headers })
}

async function fillQueue(http: string): Promise<void> {
  const job = (n: number) => ({
    key: `customer-${n % 23}`,
    value: JSON.stringify({ to: `user${n % 23}@example.com`, template: 'welcome' }),
  })
  const configs = {
    'chronik.queue.enable': 'true',
    'chronik.share.ordering': 'key',
    'chronik.queue.backoff.ms': '600000',
    'chronik.queue.attempts': '10',
  }
  await call(http, '/topics', { name: 'emails', partitions: 1, configs })
  await call(http, '/topics/emails/records/batch', { records: Array.from({ length: 142 }, (_, n) => job(n)) })
  const { records } = await call<{ records: { receipt: string }[] }>(http, '/groups/mailers/receive', {
    topic: 'emails',
    limit: 11,
    waitMs: 20_000,
  })
  const receipts = records.map(({ receipt }) => receipt)
  const errors = [
    '550 no such mailbox',
    'TypeError: template is not a function\n    at render (mail.js:41:9)',
    '550 no such mailbox',
    '452 mailbox is full',
    '421 too many connections',
  ]
  await call(http, '/groups/mailers/acknowledge', {
    reject: receipts.slice(0, 3),
    release: receipts.slice(3, 5),
    errors: Object.fromEntries(errors.map((error, i) => [receipts[i], error])),
  })
  for (const n of [17, 42, 58])
    await call(http, '/topics/emails/schedules', { id: `reminder-${n}`, delayMs: n * 600_000, ...job(n) })
}

const goods = ['chair', 'lamp', 'table', 'shelf', 'desk']

/** Generates the load of a busy online shop until the returned function is called. */
async function work(brokers: string[]): Promise<() => Promise<void>> {
  const { Kafka, logLevel } = kafkajs
  const kafka = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const admin = kafka.admin()
  await admin.connect()
  const topics = ['orders', 'payments', 'stock', 'invoices', 'clicks', 'returns']
  await admin.createTopics({ topics: topics.map((topic) => ({ topic, numPartitions: 3 })) })
  await admin.disconnect()
  const producer = kafka.producer()
  const consumer = kafka.consumer({ groupId: 'billing' })
  await Promise.all([producer.connect(), consumer.connect()])
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: async () => {} })
  let busy = true
  const write = async (): Promise<void> => {
    for (let i = 0; busy; i++) {
      const length = 60 + Math.round(30 * Math.sin(i / 60) + 15 * Math.sin(i / 13))
      const messages = Array.from({ length }, (_, j) => ({
        key: `customer-${(i * 7 + j * 13) % 97}`,
        value: JSON.stringify({
          order: i * 100 + j,
          goods: goods[(i + j) % goods.length],
          price: 12.5 + ((i * j) % 90),
          address: { city: 'Lyon', zip: '69001' },
        }),
      }))
      await producer.sendBatch({ topicMessages: topics.slice(0, 1 + (i % 3)).map((topic) => ({ topic, messages })) })
      await sleep(50)
    }
  }
  const writing = write()
  return async () => {
    busy = false
    await writing
    await Promise.all([producer.disconnect(), consumer.disconnect()])
  }
}

async function take(browser: Browser, http: string, picture: Picture): Promise<void> {
  const { name, place, dark = false, height = 800, prepare, before } = picture
  await prepare?.(http)
  const { page, complaints } = await openPage(browser, {
    viewport: { width: 1280, height },
    colorScheme: dark ? 'dark' : 'light',
  })
  page.setDefaultTimeout(PAGE_MS_MAX)
  await page.goto(`${http}/#/${place}`)
  await page.locator('tbody tr, .chart canvas, .cm-editor').first().waitFor()
  await sleep(1_500) // lets the charts and lists load
  await before?.(page)
  const file = path.join(images, `${name}.png`)
  await page.screenshot({ path: file })
  if (complaints.length > 0) throw new Error(complaints.join('\n'))
  console.log(`${path.relative(process.cwd(), file)}: ${Math.round(statSync(file).size / 1000)} kB`)
  await page.close()
}

async function main(): Promise<void> {
  await install('chromium')
  mkdirSync(images, { recursive: true })
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-screenshots-'))
  const cluster = new ClusterProcesses({ directory, nodes: 3, portBase: PORT_BASE, settings })
  const browser = await openBrowser()
  try {
    await cluster.open()
    const http = `http://127.0.0.1:${cluster.httpPort(1)}`
    await createAcls(http)
    const rest = await work(cluster.bootstrap().split(','))
    await sleep(Number(options.seconds) * 1000)
    for (const picture of pictures.filter(({ name }) => name === (options.only ?? name)))
      await take(browser, http, picture)
    await rest()
    if (options['console-only'] === true || options.only !== undefined) return
    await screenshotChaosReport(browser, path.join(images, 'chaos-report.png'))
  } finally {
    await browser.close()
    await cluster.close()
    rmSync(directory, { recursive: true, force: true })
  }
}

// kafkajs occasionally sets a negative timeout, which makes Node warn.
process.removeAllListeners('warning')
await main()
