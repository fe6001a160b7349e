// Real Java and librdkafka consumers in seven kinds of trouble, beside healthy ones, on three real nodes. Each must
// be named within 90 s, with a lag in time within 10 s. Chromium then follows the console's links of a stuck group.
// An argument names a directory for screenshots.

import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { explainVerdict, type PartitionVerdict } from '#foundation/base/features/group-progress.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { openBrowser, openPage } from '../../harness/browser.ts'
import { install } from '../../harness/install/provide.ts'
import type { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { GROUP_PREFIXES, startTroubledConsumers } from './troubled-consumers.ts'

type Row = PartitionVerdict & { readonly committed: number | null }

const IS_NAMED: Readonly<Record<string, (row: Row, groupId: string) => boolean>> = {
  healthy: ({ status, cause }) => status === 'ok' && cause === null,
  stuck: ({ status, cause }) => status === 'stuck' && cause === null,
  poison: ({ status, oldestUnreadOffset }) => status === 'stuck' && oldestUnreadOffset === 0,
  slow: ({ status }) => status === 'behind',
  stopped: ({ status }) => status === 'stopped',
  rebalancing: ({ cause }, groupId) => cause?.kind === 'rebalancing' && cause.clientId === groupId,
  held: ({ status, cause }) => status === 'stuck' && cause?.kind === 'transaction',
  overtaken: (row) => row.status === 'missed' && row.missedRecords === row.oldestUnreadOffset! - 1,
}
const SITUATIONS = Object.keys(IS_NAMED)
const GROUPS = GROUP_PREFIXES.flatMap((prefix) => SITUATIONS.map((topic) => ({ id: `${prefix}-${topic}`, topic })))
const SEGMENT_BYTES = String(1024 * 1024)

for (const need of ['java', 'confluent', 'chromium'] as const) await install(need)
const directory = await mkdtemp(path.join(tmpdir(), 'chronik-lag-'))
const settings = ['--set', 'log.retention.check.interval.ms=2000']
const nodes = new ClusterProcesses({ directory, nodes: 3, portBase: await freePorts(PORTS_PER_CLUSTER), settings })
const origin = `http://127.0.0.1:${nodes.httpPort(1)}`
const programs: Program[] = []
try {
  await nodes.open()
  const cluster = new Cluster(nodeEnv({ log: { level: 'error' } }), { bootstrap: [...nodes.kafka.values()] })
  await checkVerdicts(cluster).finally(() => cluster.close())
  await checkMetrics()
  await checkConsole(process.argv[2])
} finally {
  await Promise.all(programs.map((program) => program.kill()))
  await nodes.close()
  await rm(directory, { recursive: true })
}

async function rowOf(groupId: string, partition = 0): Promise<Row | undefined> {
  const response = await fetch(`${origin}/api/v1/groups/${groupId}`)
  return ((await response.json()) as { offsets?: Row[] }).offsets?.[partition]
}

async function checkVerdicts(cluster: Cluster): Promise<void> {
  const producer = new Producer(cluster)
  const appendedMs = new Map<string, number>()
  const send = async (topic: string, sender: Pick<Producer, 'send'> = producer, partition = 0): Promise<void> => {
    const value = new Uint8Array(topic === 'overtaken' ? 30_000 : 0).fill(120)
    // The timestamps are a day old, as in a backfill.
    const { offset } = await sender.send({ topic, partition, key: null, value, timestampMs: Date.now() - 86_400_000 })
    appendedMs.set(`${topic} ${offset}`, Date.now())
  }
  for (const name of SITUATIONS) {
    const configs = name === 'overtaken' ? { 'segment.bytes': SEGMENT_BYTES, 'retention.bytes': SEGMENT_BYTES } : {}
    await createTopic(cluster, { name, partitions: name === 'poison' ? 2 : 1, configs })
    await send(name)
  }
  await send('poison', producer, 1)
  programs.push(...startTroubledConsumers(nodes.bootstrap(), SITUATIONS))
  for (const { id } of GROUPS)
    await waitFor(`a commit of ${id}`, 120_000, async () => (await rowOf(id))?.committed === 1, 500)
  const transaction = new TransactionalProducer(cluster, { transactionalId: 'open', transactionTimeoutMs: 600_000 })
  await transaction.init()
  await transaction.begin()
  await send('held', transaction)

  const startMs = Date.now()
  const named = new Set<string>()
  let errorSecondsMax = 0
  const check = async ({ id, topic }: (typeof GROUPS)[number]): Promise<void> => {
    const row = (await rowOf(id, topic === 'poison' ? 1 : 0)) ?? assert.fail(`${id} has no offset`)
    const waitedSeconds = (Date.now() - (appendedMs.get(`${topic} ${row.oldestUnreadOffset}`) ?? Date.now())) / 1000
    if (row.lagSeconds !== null) errorSecondsMax = Math.max(errorSecondsMax, Math.abs(row.lagSeconds - waitedSeconds))
    assert.ok(topic !== 'healthy' || ['ok', 'unknown'].includes(row.status), `${id} is ${row.status}`)
    if (named.has(id) || row.lagSeconds === null || !IS_NAMED[topic]!(row, id)) return
    named.add(id)
    console.log(`${id} after ${Math.round((Date.now() - startMs) / 1000)} s: ${row.status}; ${explainVerdict(row)}`)
  }
  for (let tick = 1; named.size < GROUPS.length && Date.now() - startMs < 90_000; tick++) {
    await Promise.all(SITUATIONS.map((topic) => send(topic)))
    if (tick % 10 === 0) await Promise.all(GROUPS.map(check))
    await sleep(Math.max(0, startMs + tick * 500 - Date.now()))
  }
  transaction.close()
  await producer.close()
  assert.deepEqual(
    GROUPS.filter(({ id }) => !named.has(id)),
    [],
  )
  console.log(`lagSeconds was off by ${errorSecondsMax.toFixed(1)} s at most`)
  assert.ok(errorSecondsMax <= 10)
}

/** The series that the alert rules select. */
async function checkMetrics(): Promise<void> {
  const pages = nodes.ids.map(async (id) => (await fetch(`http://127.0.0.1:${nodes.httpPort(id)}/metrics`)).text())
  const text = (await Promise.all(pages)).join('')
  for (const label of ['status="stuck"', 'status="stopped"', 'status="behind"', 'cause="rebalancing"'])
    assert.match(text, new RegExp(`^chronik_group_status.*${label}`, 'm'))
  for (const name of ['lag_seconds', 'missed_records', 'retention_left_seconds'])
    assert.ok(text.includes(`chronik_group_${name}{group="java-overtaken"`), name)
}

async function checkConsole(screenshots: string | undefined): Promise<void> {
  const browser = await openBrowser()
  try {
    const { page, complaints } = await openPage(browser)
    const shows = async (name: string, text: string): Promise<void> => {
      await page.getByText(text).first().waitFor()
      if (screenshots !== undefined) await page.screenshot({ path: path.join(screenshots, `${name}.png`) })
    }
    await page.goto(`${origin}/#/groups`)
    await shows('list', 'missed')
    await page.getByRole('link', { name: 'java-stuck' }).click()
    await shows('stuck', 'does not advance')
    await page.getByRole('button', { name: 'Skip to an offset' }).click()
    await shows('skip', "Stop the group's consumers first")
    await page.keyboard.press('Escape')
    await page.getByRole('link', { name: 'Show these messages' }).click()
    await page.waitForURL(/messages\/stuck.*at=0/)
    await page.goto(`${origin}/#/groups/java-stopped`)
    await page.getByRole('button', { name: 'Skip to an offset' }).click()
    await page.getByRole('dialog').getByLabel('Offset of partition 0').fill('2')
    await page.getByRole('button', { name: 'Reset', exact: true }).click()
    await shows('skipped', 'a reset of its offsets skipped 1 stored record')
    assert.deepEqual(complaints, [])
  } finally {
    await browser.close()
  }
}
