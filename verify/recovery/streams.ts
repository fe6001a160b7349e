// Destroys the cluster of an exactly-once Kafka Streams application at random moments, and recovers it each time from a backup or by a
// link's failover. The application resumes without its local state. It must then have applied each transfer in the input exactly once.
//   --mode restore|failover (restore)   --moments N (10)   --seed N (1)   --nodes N (3)
//   --protocol classic|streams (classic)   the application's `group.protocol`
//   --transactions latest   restores without the cut, which must fail

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { choiceOf, exitOnUsageError, parseProgramArguments, wholeNumberOf } from '../../harness/command-line.ts'
import { STREAMS_PROTOCOLS } from '../../harness/kafka/streams-protocols.ts'
import { killAll, type Program } from '../../harness/program.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { describeLinks } from '#side-processes/link/link-state.ts'
import { compileApplication, drawTransfer } from './application.ts'
import { auditLedger } from './audit.ts'
import { PARTITIONS, Site } from './site.ts'

const { values: given } = parseProgramArguments(import.meta.filename, {
  options: {
    mode: { type: 'string', default: 'restore' },
    protocol: { type: 'string', default: 'classic' },
    moments: { type: 'string', default: '10' },
    seed: { type: 'string', default: '1' },
    nodes: { type: 'string', default: '3' },
    transactions: { type: 'string' },
  },
})
const { mode, protocol, moments, nodes } = exitOnUsageError(() => ({
  mode: choiceOf('mode', given.mode, ['restore', 'failover']),
  protocol: choiceOf('protocol', given.protocol, STREAMS_PROTOCOLS),
  moments: wholeNumberOf('moments', given.moments),
  nodes: wholeNumberOf('nodes', given.nodes),
}))

const TRANSFER_INTERVAL_MS = 10
/** How long the transfers run before a disaster. The shortest time lets the first ones into a cut. */
const LOAD_MS = { min: 10_000, max: 20_000 }
const CUT_AGE_MS_MAX = 15_000
const CATCH_UP_MS_MAX = 120_000
/** The input, the ledger, the repartition topic and the changelog. */
const TOPICS = 4

const random = new Prng(given.seed)
const root = mkdtempSync(path.join(tmpdir(), 'chronik-recovery-'))
let sites = 0

const startSite = (): Promise<Site> => Site.start(path.join(root, `site-${++sites}`), nodes)

interface Protection {
  /** The backup or link process. */
  readonly program: Program
  /** Returns the cluster that replaces the destroyed one, and what the recovery reported. */
  recover(): Promise<{ readonly site: Site; readonly report: string }>
}

async function backUp(site: Site): Promise<Protection> {
  const store = mkdtempSync(path.join(root, 'store-'))
  const program = site.spawn('backup', '--store', store)
  const list = ['backup', 'list', '--store', store, '--json']
  await program.until('a complete copy', async () => /"upToMs":\d/.test(await site.run(...list)), { pollMs: 2000 })
  const recover = async () => {
    const next = await startSite()
    const choice = given.transactions === undefined ? [] : ['--transactions', given.transactions]
    const output = await next.run('restore', '--store', store, '--json', ...choice)
    const { cut, aborted } = JSON.parse(output) as { cut: { ageMs: number } | null; aborted: { commits: number }[] }
    assert.ok(cut === null ? choice.length > 0 : cut.ageMs <= CUT_AGE_MS_MAX, `no cut, or an old one: ${output}`)
    const markers = aborted.reduce((sum, { commits }) => sum + commits, 0)
    return { site: next, report: `the cut was ${cut?.ageMs} ms old, and ${markers} commit markers lay beyond it` }
  }
  return { program, recover }
}

async function link(site: Site): Promise<Protection> {
  const next = await startSite()
  const program = next.spawn('link', 'start', '--from', site.nodes.bootstrap())
  await program.until('the first copy', async () => {
    const linked = await describeLinks(next.client)
    return linked.filter(({ caughtUpAtMs }) => caughtUpAtMs >= 0).length >= TOPICS
  })
  const recover = async () => {
    const { transactions } = JSON.parse(await next.run('link', 'failover', '--yes', '--json')) as {
      transactions: { isWhole: boolean }
    }
    assert.ok(transactions.isWhole, JSON.stringify(transactions))
    return { site: next, report: 'the failover reports whole transactions' }
  }
  return { program, recover }
}

/** Sends transfers for `durationMs`. The caller must abort the returned producer, whose last records are still in flight. */
async function sendTransfers(site: Site, moment: number, durationMs: number): Promise<Producer> {
  const producer = new Producer(site.client, { autoCreateTopics: false })
  const amounts = random.split(`transfers ${moment}`)
  const endMs = performance.now() + durationMs
  for (let i = 0; performance.now() < endMs; i++) {
    const value = Buffer.from(drawTransfer(`${moment}.${i}`, amounts))
    producer.send({ topic: 'transfers', partition: i % PARTITIONS, key: null, value }).catch((error: unknown) => {
      // The audit goes by the input that the recovered cluster has.
      if (!(error instanceof ProduceError)) throw error
    })
    await sleep(TRANSFER_INTERVAL_MS)
  }
  return producer
}

/** Waits until the application has caught up, and audits its ledger. Returns the number of transfers. */
async function audit(site: Site, application: Program): Promise<number> {
  await application.says(/^running$/m)
  const transfers = await site.read('transfers')
  let faults: string[] = []
  const isCaughtUp = async (): Promise<boolean> => {
    faults = auditLedger(transfers, await site.read('ledger'))
    const isMissing = (fault: string): boolean => fault.startsWith('never applied')
    return !faults.some(isMissing) || faults.slice(1).some((fault) => !isMissing(fault))
  }
  await application.until('all transfers', isCaughtUp, { timeoutMs: CATCH_UP_MS_MAX }).catch((cause: unknown) => {
    throw new Error(`${faults.length} faults: ${faults.slice(0, 10).join('; ')}`, { cause })
  })
  assert.deepEqual(faults.slice(0, 10), [], `${faults.length} faults: ${faults.slice(0, 10).join('; ')}`)
  return transfers.length
}

async function main(): Promise<void> {
  const start = await compileApplication()
  const startApplication = (site: Site): Program =>
    start({ directory: root, bootstrap: site.nodes.bootstrap(), protocol })
  let site = await startSite()
  for (const name of ['transfers', 'ledger']) await createTopic(site.client, { name, partitions: PARTITIONS })
  let application = startApplication(site)
  let transfers = await audit(site, application)
  for (let moment = 1; moment <= moments; moment++) {
    const protection = await (mode === 'restore' ? backUp(site) : link(site))
    // An input that is applied twice may follow the last one that was missing.
    await audit(site, application)
    const loadMs = Math.round(random.between(LOAD_MS.min, LOAD_MS.max))
    const producer = await sendTransfers(site, moment, loadMs)
    for (const program of [application, protection.program]) if (program.hasEnded) throw program.failure('ended')
    const destroyed = Promise.all([site.destroy(), application.kill(), protection.program.kill()])
    producer.abort()
    await destroyed
    const recovered = await protection.recover()
    site = recovered.site
    application = startApplication(site)
    const before = transfers
    transfers = await audit(site, application)
    assert.ok(transfers > before, 'no new transfer survived')
    console.log(
      `${moment}: destroyed after ${loadMs} ms; ${recovered.report}; ${transfers} transfers, each applied once`,
    )
  }
  await sleep(5000)
  await audit(site, application)
  await Promise.all([site.destroy(), application.kill()])
}

try {
  await main()
  rmSync(root, { recursive: true })
} catch (error) {
  console.error(error)
  console.error(
    `The logs are in ${root}. To repeat: node verify/recovery/streams.ts ${process.argv.slice(2).join(' ')}`,
  )
  killAll()
  process.exit(1)
}
