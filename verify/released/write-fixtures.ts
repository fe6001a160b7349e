// Writes the fixtures of the last release, with real processes of that build: `node verify/released/write-fixtures.ts`.
// It fails if they already exist, because a fixture never changes.
//
// To try the writer before a release, write the fixtures of this checkout elsewhere, and open them:
//
//   node verify/released/write-fixtures.ts DIRECTORY
//   CHRONIK_FIXTURES=DIRECTORY node --test verify/released/open-fixtures.suite.ts

import { existsSync, globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { ROOT } from '../../harness/paths.ts'
import { waitFor } from '../../harness/wait.ts'
import { ROLLED_BACK_FILE } from '#foundation/base/features/rollback-terms.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { listReassignments, reassignPartitions } from '#clients/client/admin/reassignments.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { DirectoryStore } from '#foundation/objects/directory-store.ts'
import { KEY_INDEX_FOLDER } from '#kafka/key-index/key-indexes.ts'
import { runOrThrow, sleep } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { buildRelease } from '../../harness/released/checkout.ts'
import { writeBullMq } from './bullmq.ts'
import { describeCluster } from './describe.ts'
import { writeExpiredProducers } from './expiry.ts'
import { leaveTxnAndGroupOpen, writeFeatureFixtureData, TRANSACTIONAL_TOPIC, USER_GROUP_ACLS } from './features.ts'
import {
  CLEANER_CHECKPOINT,
  fixturesDirectory,
  HTTP_TOKEN,
  type FixtureObjectStoreState,
  partitionsOf,
  writeFixture,
} from './fixture.ts'
import { appendIndexPages } from './index-pages.ts'
import { writeIndexes } from './indexes.ts'
import { writeJobControls } from './job-controls.ts'
import { writeJobResults } from './job-results.ts'
import { writeJobRules } from './job-rules.ts'
import { writeBlockedKey } from './key-order.ts'
import { copyTopicWithReleasedLink } from './link-source.ts'
import { ProduceRecorder } from './notes.ts'
import { writeValidatedTopic } from './payloads.ts'
import {
  describeAclReach,
  describeRevocations,
  narrowAclReach,
  PROTECTED_DEFAULTS,
  writeProtectedTopic,
  writeRevocationAndFormerSource,
} from './protection.ts'
import { writePushEndpoint } from './push.ts'
import { writeQueue } from './queues.ts'
import { writeReplacedQueue } from './replaced-queue.ts'
import { rackOf, writeAroundRollback } from './rollback.ts'
import { LAST_RELEASE } from '../../harness/released/releases.ts'
import { writeSavedProgress } from './saved-progress.ts'
import {
  leaveRepeatingSchedulePending,
  leaveSchedulePending,
  writeDeliveredSchedule,
  writeRepeatingSchedules,
} from './schedules.ts'
import {
  backupArguments,
  backupPath,
  bucketPath,
  describeSecurity,
  writeTieredAndSecurityData,
  storeConfigs,
  TIERED_TOPIC,
} from './stores.ts'
import { writeStreamsGroup } from './streams.ts'
import { writeDeliveries, writeWebhook } from './webhooks.ts'
import {
  fillTopics,
  createFixtureGroups,
  produceUntilAborted,
  MULTI_PARTITION_TOPIC,
  untilCompacted,
} from './workload.ts'

interface Kind {
  readonly name: string
  readonly nodes: readonly number[]
  readonly end: 'killed' | 'stopped'
}

const KINDS: readonly Kind[] = [
  { name: 'cluster', nodes: [1, 2, 3], end: 'killed' },
  { name: 'alone-stopped', nodes: [1], end: 'stopped' },
]

/** Small limits and short intervals, so that little data is enough to trigger snapshots and compaction. */
const SETTINGS = [
  'offsets.topic.num.partitions=2',
  'group.initial.rebalance.delay.ms=0',
  'chronik.metadata.snapshot.records=10',
  'log.cleaner.backoff.ms=200',
  'log.retention.check.interval.ms=500',
]

const FEATURE_SETTINGS = {
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
}

const LOAD_MS = 1_000
const JOINED = 4
/**
 * A loopback address that no other test uses. Nodes opened from a fixture dial their stored peer addresses first, and must not reach
 * another test's nodes.
 */
const RAFT_HOST = '127.0.14.1'

class Nodes {
  readonly cluster: Cluster
  readonly #servers: ChronikServer[]
  readonly #joining: ChronikServer
  readonly #program: string
  readonly #tokenFile: string

  private constructor(program: string, tokenFile: string, servers: ChronikServer[], joining: ChronikServer) {
    const bootstrap = servers.map(({ port }) => ({ host: '127.0.0.1', port }))
    this.cluster = new Cluster(nodeEnv(), { bootstrap, requestTimeoutMs: 20_000 })
    this.#joining = joining
    this.#tokenFile = tokenFile
    this.#program = program
    this.#servers = servers
  }

  static async start(
    checkout: string,
    root: string,
    ids: readonly number[],
    configs: Readonly<Record<string, string>>,
  ): Promise<Nodes> {
    const program = programOf(checkout)
    const tokenFile = path.join(root, 'token')
    writeFileSync(tokenFile, HTTP_TOKEN, { mode: 0o600 })
    const settings = [
      ...SETTINGS,
      `http.token.file=${tokenFile}`,
      ...Object.entries(configs).map((config) => config.join('=')),
    ]
    const flagsOf = (nodeId: number): string[] => [
      ...settings.flatMap((setting) => ['--set', setting]),
      '--rack',
      rackOf(nodeId),
    ]
    const base = await freePorts(3 * ids.length + 3)
    const raft = ids.map((id, i) => `${id}@${RAFT_HOST}:${base + 2 * ids.length + i}`)
    const servers = ids.map(
      (nodeId, i) =>
        new ChronikServer({
          directory: path.join(root, String(nodeId)),
          program: [program],
          nodeId,
          port: base + 2 * i,
          httpPort: base + 2 * i + 1,
          settings: [...flagsOf(nodeId), ...(ids.length > 1 ? ['--peers', raft.join()] : [])],
        }),
    )
    const port = base + 3 * ids.length
    const joining = new ChronikServer({
      directory: path.join(root, String(JOINED)),
      program: [program],
      nodeId: JOINED,
      port,
      settings: [...flagsOf(JOINED), `--raft=${RAFT_HOST}:${port + 2}`, `--join=${RAFT_HOST}:${base + 2 * ids.length}`],
    })
    const nodes = new Nodes(program, tokenFile, servers, joining)
    await nodes.all((server) => server.start())
    return nodes
  }

  get bootstrap(): string {
    return this.#servers[0]!.bootstrap
  }

  get http(): string {
    return `127.0.0.1:${this.#servers[0]!.port + 1}`
  }

  async join(): Promise<void> {
    this.#servers.push(this.#joining)
    await this.#joining.start()
    await waitFor('the join', 120_000, async () => {
      const { nodes } = await this.cluster.refresh([])
      return nodes.some(({ id }) => id === JOINED)
    })
  }

  /** Moves a replica of the topic's first partition to the node that joined. */
  async move(topic: string): Promise<void> {
    await reassignPartitions(this.cluster, topic, [{ partition: 0, replicas: [JOINED, 1, 2] }])
    await waitFor('the move', 120_000, async () => {
      return (await listReassignments(this.cluster)).size === 0
    })
  }

  async all(what: (server: ChronikServer) => Promise<unknown>): Promise<void> {
    await Promise.all(this.#servers.map(what))
  }

  /** Kills and soon restarts the first node, so that its partitions get new leaders and epochs, and its log may diverge. */
  async killFirst(): Promise<void> {
    const [first] = this.#servers
    await first?.kill()
    await sleep(LOAD_MS)
    await first?.start()
  }

  /** Restarts the last node with a declared rollback, and waits until it has recovered. Its data stays as it is. */
  async rollBackLast(root: string): Promise<void> {
    const last = this.#servers.at(-1)!
    await last.stop()
    writeFileSync(path.join(root, String(this.#servers.length), 'data', ROLLED_BACK_FILE), '')
    await last.start()
    await runOrThrow(this.#program, ['cluster', 'wait', '--bootstrap', this.bootstrap, ...this.#http])
  }

  async drain(nodeId: number): Promise<void> {
    await runOrThrow(this.#program, ['cluster', 'drain', String(nodeId), ...this.#http])
  }

  /** Resolves when no node has the first segment of the tiered topic on its disk. */
  async untilTiered(): Promise<void> {
    const isLocal = (server: ChronikServer): boolean => {
      const directory = server.partitionDirectory(TIERED_TOPIC, 0)
      return directory !== undefined && existsSync(path.join(directory, `${'0'.repeat(20)}.log`))
    }
    await waitFor('tiering', 120_000, () => (this.#servers.some(isLocal) ? undefined : true))
  }

  /** Resolves when each node has written a run of both indexes that `writeIndexes` fills. */
  async untilIndexed(root: string): Promise<void> {
    const hasRuns = (_: ChronikServer, i: number): boolean =>
      ['key', 'ids'].every((name) => globSync(`${root}/${i + 1}/data/${KEY_INDEX_FOLDER}/*.${name}/*.run`).length > 0)
    await waitFor('the runs of the indexes', 120_000, () => this.#servers.every(hasRuns))
  }

  async backUp(root: string): Promise<void> {
    const addresses = ['--bootstrap', this.bootstrap, ...this.#http]
    mkdirSync(backupPath(root))
    await runOrThrow(this.#program, ['backup', '--once', ...addresses, ...backupArguments(root)])
  }

  get #http(): readonly string[] {
    return ['--http', this.http, '--token-file', this.#tokenFile]
  }
}

/** Backs up the cluster and notes its end offsets. No client may write meanwhile. */
async function noteStores(nodes: Nodes, root: string): Promise<FixtureObjectStoreState> {
  const { cluster } = nodes
  await nodes.untilTiered()
  await nodes.backUp(root)
  const places = partitionsOf(await describeCluster(cluster))
  const ends = await findOffsets(
    cluster,
    places.map((place) => ({ ...place, at: 'end' })),
  )
  return {
    security: await describeSecurity(cluster),
    revocations: await describeRevocations(cluster),
    aclReach: await describeAclReach(nodes),
    backedUp: ends.map(({ topic, partition, offset }) => ({ topic, partition, offset })),
  }
}

/** Writes the data of each feature. It precedes the nodes' restart and the backup. */
async function fill(
  checkout: string,
  nodes: Nodes,
  notes: ProduceRecorder,
  root: string,
  ids: readonly number[],
): Promise<void> {
  const { cluster } = nodes
  await writeExpiredProducers(cluster)
  await writeAroundRollback(cluster, notes, ids.length, () => nodes.rollBackLast(root))
  await fillTopics(cluster, notes, ids)
  if (existsSync(bucketPath(root))) {
    await writeTieredAndSecurityData(cluster, notes, ids.length)
    await addAcls(cluster, USER_GROUP_ACLS)
    await writeRevocationAndFormerSource(cluster, ids.length)
    await narrowAclReach(cluster)
  }
  await writeFeatureFixtureData(nodes, ids.length)
  await copyTopicWithReleasedLink(programOf(checkout), root, nodes)
  await writeDeliveredSchedule(cluster, ids.length)
  await writeRepeatingSchedules(cluster, ids.length)
  await writeQueue(cluster, ids.length)
  await writeProtectedTopic(cluster, ids.length)
  await writeJobRules(nodes, ids.length)
  await writeStreamsGroup(cluster, ids.length)
  await writeSavedProgress(cluster, ids.length)
  await writeBlockedKey(cluster, ids.length)
  await writeWebhook(nodes, ids.length)
  await writeValidatedTopic(cluster, ids.length)
  await writeDeliveries(nodes, ids.length)
  await writeReplacedQueue(cluster, ids.length)
  await writeIndexes(nodes, ids.length)
  await nodes.untilIndexed(root)
  await writeJobControls(nodes, ids.length)
  await writeJobResults(nodes, ids.length)
  await writePushEndpoint(nodes, ids.length)
  await writeBullMq(nodes, ids.length)
}

const programOf = (checkout: string): string => path.join(checkout, 'bin', 'chronik')

async function make(checkout: string, { name, nodes: ids, end }: Kind, target: string): Promise<void> {
  const root = mkdtempSync(path.join(tmpdir(), 'chronik-released-'))
  const hasStores = ids.length > 1
  if (hasStores) mkdirSync(bucketPath(root))
  const joined = ids.length > 1 ? [JOINED] : []
  const nodes = await Nodes.start(checkout, root, ids, {
    ...(hasStores ? storeConfigs(root) : {}),
    ...FEATURE_SETTINGS,
    ...PROTECTED_DEFAULTS,
  })
  const { cluster } = nodes
  const notes = new ProduceRecorder(cluster)
  try {
    await fill(checkout, nodes, notes, root, ids)
    if (joined.length > 0) {
      await nodes.join()
      await nodes.move(MULTI_PARTITION_TOPIC)
    }
    // Restart the nodes cleanly, which flushes all records to segments so that they can be compacted.
    await nodes.all((server) => server.stop())
    await nodes.all((server) => server.start())
    await untilCompacted(cluster)
    const stores = hasStores ? { stores: await noteStores(nodes, root) } : {}
    const isSaved = (id: number) => existsSync(path.join(root, String(id), 'data', CLEANER_CHECKPOINT))
    await waitFor('the cleaner checkpoints', 120_000, () => ids.every(isSaved))
    const env = nodeEnv()
    if (hasStores) await appendIndexPages(checkout, env, new DirectoryStore(backupPath(root), env), 'cluster')
    // Reassign a partition after the restart, so that the fixture has one move that is only in the journals.
    if (joined.length > 0) await nodes.move(TRANSACTIONAL_TOPIC)
    const draining = ids.slice(1).slice(-1)
    for (const node of draining) await nodes.drain(node)
    const done = new AbortController()
    const loading = produceUntilAborted(notes, done.signal)
    await nodes.killFirst()
    const { groups, member } = await createFixtureGroups(cluster)
    const features = await leaveTxnAndGroupOpen(cluster)
    const state = await describeCluster(cluster)
    const dueMs = await leaveSchedulePending(cluster)
    await leaveRepeatingSchedulePending(cluster, dueMs)
    await sleep(LOAD_MS)
    if (end === 'stopped') {
      done.abort()
      await loading
    }
    await nodes.all((server) => (end === 'killed' ? server.kill() : server.stop()))
    const endedMs = Date.now()
    member.abort()
    features.abort()
    done.abort()
    // Let in-flight responses arrive, so that their records are recorded as acknowledged.
    await sleep(200)
    notes.abort()
    await loading
    if (endedMs >= dueMs) throw new Error('the nodes stopped after the pending schedule was due; use an idle machine')
    const { records, batches } = notes
    const all = [...ids, ...joined]
    const racks = Object.fromEntries(all.map((id) => [id, rackOf(id)]))
    const members = { nodes: all, draining, racks, rolledBack: ids.slice(-1), joined }
    const whole = { endedMs, ...members, ...state, groups, batches, ...stores, features: features.noted }
    writeFixture(target, { state: whole, records }, gathered(root, all))
    console.log(`${name}: ${records.length} records`)
  } finally {
    await nodes.all((server) => server.kill())
    notes.abort()
    cluster.close()
    rmSync(root, { recursive: true })
  }
}

/** Moves the stopped nodes' data directories, named by id, and the object stores into one directory, and returns it. */
function gathered(root: string, ids: readonly number[]): string {
  const all = path.join(root, 'all')
  mkdirSync(all)
  for (const id of ids.map(String)) renameSync(path.join(root, id, 'data'), path.join(all, id))
  if (existsSync(bucketPath(root))) {
    for (const storeIn of [bucketPath, backupPath]) renameSync(storeIn(root), storeIn(all))
  }
  return all
}

const directory = process.argv[2]
const checkout = directory === undefined ? buildRelease(LAST_RELEASE) : ROOT
const target =
  directory === undefined
    ? path.join(fixturesDirectory, LAST_RELEASE.commit.slice(0, 7))
    : path.join(directory, 'current')
for (const kind of KINDS) await make(checkout, kind, path.join(target, kind.name))
