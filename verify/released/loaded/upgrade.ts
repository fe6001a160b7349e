// A rolling upgrade of a secured, loaded cluster from the last release, as in docs/operations/upgrade.md: the nodes, then the backup and
// the Iceberg writer, and then the feature level. The released build creates everything, and the applications run throughout.
//
//   node verify/released/loaded/upgrade.ts
//
// A failed run keeps its directory, with the logs of all processes.

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { Engine } from '../../../harness/iceberg/engine.ts'
import { offsetOf, partitionOf } from '../../../harness/iceberg/rows.ts'
import { listLiveFiles } from '../../../harness/live-files.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import { killAll, type Program } from '../../../harness/program.ts'
import { buildRelease } from '../../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { ACCESS_KEY, ObjectServer, SECRET_KEY } from '../../../harness/s3/object-server.ts'
import { s3Server } from '../../../harness/s3/server-commands.ts'
import { waitFor } from '../../../harness/wait.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Bank, BANK_SETUP } from './bank.ts'
import { checkCompacted, COMPACTED_SETUP, waitUntilCompacted } from './compacted.ts'
import { BusyQueue, finishParkedJobs, JOBS_SETUP, parkJobs, type QueueLibrary } from './jobs.ts'
import { Load, type NumberedRecord, type Seen } from './load.ts'
import { runAdministration, runNewQueue } from './new-programs.ts'
import { breaksOfOutputs, recordCommands, recordRoutes } from './outputs.ts'
import { checkRecordLimit, setRecordLimit } from './record-limit.ts'
import { RepeatingJobs } from './repeating-jobs.ts'
import { checkRules, setRules } from './rules.ts'
import { PASSWORD, Site, WAIT_MS } from './site.ts'
import { checkWebhookTopic, createWebhookTopic } from './webhook-topic.ts'

parseProgramArguments(import.meta.filename, { options: {} })

const CHECKOUT = buildRelease(LAST_RELEASE)
const RELEASED = path.join(CHECKOUT, 'bin/chronik')
const releasedLibrary = (await import(pathToFileURL(path.join(CHECKOUT, 'dist/lib/queue.mjs')).href)) as QueueLibrary
const TOPICS = ['events', 'orders']
const GROUPS = ['pipeline', 'readers', 'workers', 'emails', 'reports', 'bank']
const KEY = '--key-file ../backup.key'
/** About two seconds of the load. */
const SOME_RECORDS = 40

const SETUP = [
  'topic create events --partitions 3 --config remote.storage.enable=true --config segment.ms=4000 --config local.retention.ms=1000',
  'topic create orders --partitions 3 --config chronik.iceberg.mode=schema --config chronik.iceberg.commit.ms=3000',
  'topic create settings --partitions 1 --config cleanup.policy=compact',
  'topic create reminders --partitions 1',
  'user add app --allow read,write --topic * --group * --client-files .',
  'acl add --user app --allow write --transactional-id pipeline',
  'acl add --user app --deny write --topic settings',
  'user add backup --allow read --topic * --client-files .',
  'acl add --user backup --allow clusterAction,describe,describeConfigs --cluster',
  'acl add --user backup --allow describe --group *',
  'user add iceberg --allow read --topic * --client-files . --password-file password',
  'acl add --user iceberg --allow alter --cluster',
  'quota set --user app --produce 10000000',
  'group alter workers --config share.auto.offset.reset=earliest',
  ...COMPACTED_SETUP,
  ...JOBS_SETUP,
  ...BANK_SETUP,
]

/** The commands whose output neither the load, nor the upgrade, nor a restore may change. */
const STATE = [
  'user list',
  'acl list',
  'quota list',
  'schema list',
  'schema show orders-value',
  'consume settings --from-beginning --until-end',
  'schedule list reminders',
  'consume dlq.reports --until-end',
]

const startedMs = performance.now()
const say = (text: string): void =>
  console.log(`${((performance.now() - startedMs) / 1000).toFixed(0).padStart(4)} s  ${text}`)
const inOrder = <T extends Omit<NumberedRecord, 'id'>>(records: readonly T[]): T[] =>
  records.toSorted((a, b) => a.partition - b.partition || a.offset - b.offset)

/** A failed check fails the run, but the later ones still report. */
async function check(what: string, holds: () => Promise<unknown> | void): Promise<void> {
  try {
    await holds()
    say(`ok: ${what}`)
  } catch (error) {
    say(`FAILED: ${what}`)
    console.error(error)
    process.exitCode = 1
  }
}

async function stateOf(site: Site, program: string): Promise<Record<string, unknown>> {
  const state = Object.fromEntries(await site.jsonOfEach(program, STATE))
  state['idle'] = await offsetsOf(site, 'idle')
  for (const owner of ['topics/events', 'topics/orders', 'topics/settings', 'groups/workers']) {
    const { configs } = await site.get<{ configs: { name: string; source: string }[] }>(`/api/v1/${owner}/configs`)
    // The released nodes list Chronik's own configs only where they are set.
    const isChosen = ({ name, source }: (typeof configs)[number]): boolean =>
      SETUP.some((line) => line.includes(` ${name}=`)) && !(name.startsWith('chronik.') && source === 'default')
    state[owner] = configs.filter(isChosen).map((config) => JSON.stringify(config, ['name', 'value', 'source']))
  }
  return state
}

async function offsetsOf(site: Site, group: string): Promise<string[]> {
  const { offsets } = await site.get<{ offsets: { topic: string; partition: number; committed: number }[] }>(
    `/api/v1/groups/${group}`,
  )
  assert.notEqual(offsets.length, 0)
  return offsets.map(({ topic, partition, committed }) => `${topic}-${partition}@${committed}`)
}

type PrintedRecord = Omit<NumberedRecord, 'id'> & { readonly key: string }

/** The committed records of a topic with their values and timestamps, as `consume` prints them. Their keys are their ids. */
async function recordsOf(site: Site, program: string, topic: string): Promise<PrintedRecord[]> {
  return inOrder(await site.json<PrintedRecord>(program, `consume ${topic} --from-beginning --until-end`))
}

const numbered = (records: readonly PrintedRecord[]): NumberedRecord[] =>
  records.map(({ partition, offset, key }) => ({ partition, offset, id: Number(key) }))

/** The backup and the Iceberg writer, each with the user and the ACLs that the release's manual gives it. */
function startServices(site: Site, program: string, store: string): Program[] {
  return [
    site.spawn(program, `backup ${store} ${KEY} --command-config backup.properties`, 'backup.log'),
    site.spawn(
      program,
      `iceberg run ${site.storeFlags} --scratch-dir scratch --command-config iceberg.properties`,
      'iceberg.log',
    ),
  ]
}

async function stopServices(services: readonly Program[]): Promise<void> {
  for (const service of services) {
    if (service.hasEnded) throw service.failure('ended before it was stopped')
    if ((await service.stop()).code !== 0) throw service.failure('did not stop cleanly')
  }
}

/** Waits until the backup and the table have what is committed now. Returns the backup's only copy. */
async function servicesCatchUp(site: Site, program: string, store: string): Promise<{ copy: string; toMs: number }> {
  const nowMs = Date.now()
  await site.run(program, 'iceberg status orders --wait 200')
  const probe = async () => {
    const [only, ...others] = await site.json<{ copy: string; toMs: number | null }>(program, `backup list ${store}`)
    assert.deepEqual(others, [])
    return only !== undefined && only.toMs !== null && only.toMs > nowMs + 3000 && { copy: only.copy, toMs: only.toMs }
  }
  return waitFor('the backup to catch up', WAIT_MS, probe, 2000)
}

/** Waits until the backup has a cut after now. A restore aborts the transactions after its cut, which is seconds older than its records. */
async function waitForCut(site: Site, store: string): Promise<void> {
  const nowMs = Date.now()
  await servicesCatchUp(site, RELEASED, store)
  const probe = async (): Promise<boolean> => {
    const [verified] = await site.json<{ cut?: { atMs: number } | null }>(RELEASED, `backup verify ${store}`)
    return (verified?.cut?.atMs ?? -1) > nowMs
  }
  await waitFor('a cut in the backup', WAIT_MS, probe, 2000)
}

/** Waits until no node has the first segment of a partition of `events` on its disk, so that only the bucket has those records. */
async function waitUntilTiered({ nodes }: Site): Promise<void> {
  const isTiered = (id: number): boolean => {
    const files = listLiveFiles(nodes.dataOf(id))
    const baseOffsets = files.flatMap((file) => /events-\d[^/]*\/(\d{20})\.log$/.exec(file)?.[1] ?? [])
    return baseOffsets.length > 0 && baseOffsets.every((offset) => Number(offset) > 0)
  }
  await waitFor('the first segments to leave the disks', WAIT_MS, () => nodes.ids.every(isTiered), 500)
}

function checkApplications({ acknowledged, failed, worked, read }: Seen): void {
  const sorted = (ids: Iterable<number>): number[] => [...ids].sort((a, b) => a - b)
  const ids = sorted(acknowledged.map(({ id }) => id))
  assert.deepEqual(failed, [])
  assert.deepEqual(sorted(read.map(({ id }) => id)), ids)
  assert.deepEqual(sorted(new Set(worked)), ids)
}

async function checkTable(site: Site, endpoint: string, { read }: Seen): Promise<void> {
  const engine = await Engine.start('PyIceberg', site.file('engines'))
  const login = { way: 'basic', user: 'iceberg', password: PASSWORD } as const
  await engine.attach({
    url: `${site.url}/iceberg`,
    login,
    s3: { endpoint, accessKey: ACCESS_KEY, secretKey: SECRET_KEY },
  })
  const rows = (await engine.rows('orders')).map((row) => {
    return {
      partition: partitionOf(row),
      offset: offsetOf(row),
      id: Number((row['id'] as string).slice('int:'.length)),
    }
  })
  await engine.close()
  assert.deepEqual(inOrder(rows), inOrder(read))
}

async function tableIdOf(site: Site): Promise<string> {
  const { metadata } = await site.get<{ metadata: { 'table-uuid': string } }>(
    '/iceberg/v1/namespaces/chronik/tables/orders',
  )
  return metadata['table-uuid']
}

/** Restores both topics as they were at `atMs` under other names. Each must have all records of `then`, and only later ones beside them. */
async function checkEarlierRestore(target: Site, store: string, atMs: number, then: Seen, end: Seen): Promise<void> {
  const renames = TOPICS.map((topic) => `--topic ${topic} --rename ${topic}=${topic}-then`).join(' ')
  await target.run(
    CHRONIK,
    `restore ${store} --at ${new Date(atMs).toISOString()} ${renames} --topic-config chronik.iceberg.mode=off`,
  )
  for (const [topic, kind] of [
    ['events-then', 'acknowledged'],
    ['orders-then', 'read'],
  ] as const) {
    const restored = numbered(await recordsOf(target, CHRONIK, topic))
    const ids = new Set([...restored, ...then[kind]].map(({ id }) => id))
    assert.deepEqual(restored, inOrder(end[kind].filter(({ id }) => ids.has(id))))
    assert.ok(restored.length < end[kind].length, `${topic} has the records from after the upgrade`)
  }
}

async function createData(site: Site): Promise<void> {
  writeFileSync(site.file('password'), PASSWORD, { mode: 0o600 })
  await Promise.all(SETUP.map((line) => site.run(RELEASED, line)))
  await site.run(RELEASED, 'produce settings --key-separator =', 'a=1\nb=2\nc=3\n')
  await site.run(RELEASED, 'consume settings --group idle --from-beginning --max 2')
  await site.run(RELEASED, 'produce reminders --delay 720h --key-separator = --key-as-id', 'a=1\nb=2\nc=3\n')
  await site.run(RELEASED, 'schedule cancel reminders b')
  await parkJobs(site, releasedLibrary)
  await setRules(site, RELEASED, releasedLibrary)
  await setRecordLimit(site, RELEASED)
}

const storeOf = ({ storeFlags }: Site): string => `--store s3://backups ${storeFlags}`

interface Applications {
  readonly load: Load
  readonly bank: Bank
  readonly jobs: BusyQueue
  readonly repeating: RepeatingJobs
}

/** Replaces the released build everywhere, and returns the new backup and writer. Every step must leave all applications running. */
async function upgrade(site: Site, applications: Applications, released: Program[]): Promise<Program[]> {
  const { load, bank, jobs, repeating } = applications
  const store = storeOf(site)
  const applicationsCatchUp = async (): Promise<void> => {
    await Promise.all([load.catchUp(SOME_RECORDS), bank.catchUp()])
    await jobs.catchUp()
    await repeating.catchUp()
  }
  for (const id of site.nodes.ids) {
    await site.restart(id, CHRONIK)
    await applicationsCatchUp()
    await servicesCatchUp(site, RELEASED, store)
    say(`node ${id} is upgraded, and the released backup and writer continue`)
  }
  // Until the upgrade is finalized, the released writer must be able to continue what the current one has written.
  let services = released
  for (const program of [CHRONIK, RELEASED, CHRONIK]) {
    await stopServices(services)
    services = startServices(site, program, store)
    await applicationsCatchUp()
    await servicesCatchUp(site, program, store)
  }
  say('the backup and the writer are upgraded, rolled back, and upgraded again')
  await site.run(CHRONIK, 'cluster upgrade')
  await applicationsCatchUp()
  const { level } = await site.get<{ level: { inForce: number } }>('/api/v1/cluster')
  assert.equal(level.inForce, SUPPORTED_FEATURE_LEVELS.max)
  say('the upgrade is finalized')
  await jobs.addWithCurrentLibrary()
  await site.restart(await site.leaderOf('emails'), CHRONIK)
  await applicationsCatchUp()
  await waitUntilCompacted(site, CHRONIK, load)
  say('the released worker continues on a queue, also after a restart of its leader')
  return services
}

/** Starts the S3 server. Returns its URL, and a function that starts a cluster with a bucket of its own. */
async function prepare(directory: string) {
  await s3Server.build()
  const port = await freePorts(1)
  const s3Endpoint = `http://127.0.0.1:${port}`
  const s3 = new ObjectServer({ directory: path.join(directory, 's3'), port })
  await s3.start()
  for (const bucket of ['cluster', 'target', 'backups']) s3.createBucket(bucket)
  writeFileSync(path.join(directory, 'backup.key'), randomBytes(32).toString('base64'), { mode: 0o600 })
  const startSite = (bucket: string, nodes: number, program: string): Promise<Site> =>
    Site.start({ directory: path.join(directory, bucket), nodes, program, s3Endpoint, bucket })
  return { startSite, s3Endpoint }
}

async function main(directory: string): Promise<void> {
  const { startSite, s3Endpoint } = await prepare(directory)
  const site = await startSite('cluster', 3, RELEASED)
  const store = storeOf(site)
  await createData(site)
  const webhookSecret = await createWebhookTopic(site, RELEASED)
  const bank = await Bank.start(site)
  const load = await Load.start(site)
  const jobs = new BusyQueue(site, releasedLibrary)
  await jobs.start()
  await jobs.assertIsQueue()
  const repeating = await RepeatingJobs.start(site, releasedLibrary)
  const released = startServices(site, RELEASED, store)
  await Promise.all([load.catchUp(SOME_RECORDS), bank.catchUp()])
  const then = await load.ask('report')
  await waitForCut(site, store)
  const before = await servicesCatchUp(site, RELEASED, store)
  await waitUntilTiered(site)
  await waitUntilCompacted(site, RELEASED, load)
  const [state, tableId] = [await stateOf(site, RELEASED), await tableIdOf(site)]
  const [commands, routes] = [await recordCommands(site, RELEASED, store), await recordRoutes(site)]
  say(`${LAST_RELEASE.version} runs the applications, tiering, compaction, a backup and an Iceberg writer`)

  const services = await upgrade(site, { load, bank, jobs, repeating }, released)
  await check('the routes return the same keys and types', async () =>
    assert.deepEqual(breaksOfOutputs(routes, await recordRoutes(site)), []),
  )
  for (const [name, program] of [
    ['released', RELEASED],
    ['current', CHRONIK],
  ] as const) {
    await check(`the ${name} command line prints the same keys and types`, async () =>
      assert.deepEqual(breaksOfOutputs(commands, await recordCommands(site, program, store)), []),
    )
  }
  await check('the released command line creates, changes and deletes', () => runAdministration(site, RELEASED))
  await check('the released library creates a queue, and runs its jobs', () => runNewQueue(site, releasedLibrary))
  await check('users, ACLs, quotas, configs, schemas, offsets, schedules and dead letters are unchanged', async () =>
    assert.deepEqual(await stateOf(site, RELEASED), state),
  )

  await check('the schedulers are unchanged, and the deduplication window holds', () => repeating.finish())
  await bank.stopSending()
  await jobs.stop()
  await check(`each of ${jobs.count} jobs ran, none early, and only the hopeless ones are dead letters`, () =>
    jobs.check(),
  )
  await load.ask('stop producing')
  await load.catchUp(0)
  const end = await load.ask('stop consuming')
  const records = await Promise.all(TOPICS.map((topic) => recordsOf(site, RELEASED, topic)))
  await check(
    `the pipeline copied each of ${end.acknowledged.length} records once, and the share group received it`,
    () => checkApplications(end),
  )
  await check('each acknowledged record is at its offset, also those that only the bucket has', () =>
    assert.deepEqual(records.map(numbered), [end.acknowledged, end.read].map(inOrder)),
  )
  await check('the compacted topics have the last write of each key, and nothing aborted', () =>
    checkCompacted(site, RELEASED, end),
  )
  await check(`Kafka Streams applied each of ${bank.count} transfers once, in a streams group`, async () => {
    await bank.stopApplication()
    await bank.check(site, RELEASED)
  })
  await check('the same table has each committed record once', async () => {
    await site.run(CHRONIK, 'iceberg status orders --wait 200 --strict')
    await site.run(CHRONIK, `iceberg verify orders ${site.storeFlags}`)
    await checkTable(site, s3Endpoint, end)
    assert.equal(await tableIdOf(site), tableId)
  })
  await stopServices(services)
  await check('the same backup copy continues and verifies', async () => {
    await site.run(CHRONIK, `backup --once ${store} ${KEY} --command-config backup.properties`)
    await site.run(CHRONIK, `backup verify ${store} ${KEY}`)
    const copies = await site.json<{ copy: string }>(CHRONIK, `backup list ${store}`)
    assert.deepEqual(
      copies.map(({ copy }) => copy),
      [before.copy],
    )
  })
  const offsets = await Promise.all(GROUPS.map((group) => offsetsOf(site, group)))
  await check('the waiting, dead and retrying jobs of the released worker run', () => finishParkedJobs(site))
  await check('the protection, the revocation, the unique id and the limits hold', () => checkRules(site))
  await check('the limit on decompressed records holds', () => checkRecordLimit(site, RELEASED))
  await check('the webhook secret and the payload validation hold', () => checkWebhookTopic(site, webhookSecret))
  await check('no node crashed', () => assert.deepEqual(site.crashes, []))
  await site.nodes.close()

  const target = await startSite('target', 1, CHRONIK)
  await check('the backup restores everything', async () => {
    await target.run(CHRONIK, `restore ${store} ${KEY} --keep-password`)
    assert.deepEqual(await Promise.all(TOPICS.map((topic) => recordsOf(target, CHRONIK, topic))), records)
    assert.deepEqual(await Promise.all(GROUPS.map((group) => offsetsOf(target, group))), offsets)
    assert.deepEqual(await stateOf(target, CHRONIK), state)
    await checkCompacted(target, CHRONIK, end)
    await bank.check(target, CHRONIK)
  })
  await check('the restored waiting, dead and retrying jobs run', () => finishParkedJobs(target))
  await check('the restored scheduler is due at the same time', () => repeating.checkScheduler(target))
  await check('the backup restores a time before the upgrade', () =>
    checkEarlierRestore(target, store, before.toMs, then, end),
  )
  await target.nodes.close()
}

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-upgrade-'))
await check('the run reaches its end', () => main(directory))
killAll()
if (process.exitCode === undefined) rmSync(directory, { recursive: true, maxRetries: 3 })
else console.error(`The logs are in ${directory}. To repeat: node verify/released/loaded/upgrade.ts`)
// After a failure, nodes may still be running. They end with this process.
process.exit()
