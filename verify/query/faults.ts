// Disturbs scans of a cluster of three real nodes. Each answer must be complete or an error, and a scan must survive what it can.
//
//   node verify/query/faults.ts [--seeds N] [--from N] [--bugs]
//
//   --seeds N    how many scans to disturb, with each fault in turn (default 100)
//   --from N     the first seed (default 1)
//   --bugs       plants each bug of bugs.ts in turn, and fails unless a scan finds it

import { exitOnUsageError, parseProgramArguments } from '../../harness/command-line.ts'
import { formatSeedRange, seedRangeOf, seedsIn } from '../../harness/seed-range.ts'
import { waitFor } from '../../harness/wait.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { addAcls } from '#clients/client/admin/acls.ts'
import { createTopic, deleteRecordsBefore, deleteTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import type { QueryError, QueryErrorCode } from '#side-processes/query/result.ts'
import { PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { bugsOfCheck } from './bugs.ts'
import { QuerySubject } from './subject.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    bugs: { type: 'boolean', default: false },
  },
})
const range = exitOnUsageError(() => seedRangeOf(values))

/** 24 MB, which takes a dozen fetches. */
const RECORDS = 6_000
const PADDING = 'x'.repeat(4_000)
const PARTITIONS: readonly number[] = [0, 1, 2]

interface Scan {
  readonly topic: string
  readonly random: Prng
  mayRead: boolean
}

interface Fault {
  readonly name: string
  readonly outcomes: readonly (QueryErrorCode | 'complete')[]
  inject(scan: Scan): unknown
}

const directory = await temporaryDirectory()
const nodes = new ClusterProcesses({
  directory: directory.path,
  nodes: 3,
  portBase: await freePorts(PORTS_PER_CLUSTER),
  settings: [
    'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found=true',
  ].flatMap((setting) => ['--set', setting]),
})
const connect = (requestTimeoutMs: number): Cluster =>
  new Cluster(nodeEnv({ log: { level: 'warn' } }), { bootstrap: [...nodes.kafka.values()], requestTimeoutMs })
const admin = connect(60_000)

async function write(topic: string, records: number, firstId: number): Promise<void> {
  const producer = new Producer(admin)
  await Promise.all(
    Array.from({ length: records }, (_, i) => {
      const value = Buffer.from(`{"id":${firstId + i},"padding":"${PADDING}"}`)
      return producer.send({ topic, partition: i % PARTITIONS.length, key: null, value })
    }),
  )
  await producer.close()
}

async function create(topic: string, firstId: number): Promise<void> {
  await createTopic(admin, { name: topic, partitions: PARTITIONS.length, replicationFactor: 3 }, { repeat: true })
  await write(topic, RECORDS, firstId)
}

async function someLeader({ topic, random }: Scan): Promise<number> {
  await admin.refresh([topic])
  return admin.leaderOf(topic, random.below(PARTITIONS.length))!.node.id
}

const trim = (topic: string, offset: number): Promise<unknown> =>
  deleteRecordsBefore(
    admin,
    PARTITIONS.map((partition) => ({ topic, partition, offset })),
  )

const FAULTS: readonly Fault[] = [
  { name: 'records deleted ahead of the scan', outcomes: ['data-changed'], inject: ({ topic }) => trim(topic, 1_990) },
  { name: "access revoked at the query's node", outcomes: ['forbidden'], inject: (scan) => (scan.mayRead = false) },
  { name: 'leader killed', outcomes: ['complete'], inject: async (scan) => nodes.kill(await someLeader(scan)) },
  { name: 'leader frozen', outcomes: ['complete'], inject: async (scan) => nodes.pause(await someLeader(scan)) },
  { name: 'records appended', outcomes: ['complete'], inject: ({ topic }) => write(topic, 300, RECORDS) },
  {
    name: 'some records deleted',
    outcomes: ['complete', 'data-changed'],
    inject: ({ topic, random }) => trim(topic, random.below(2) * random.below(600)),
  },
  {
    name: 'topic replaced',
    outcomes: ['data-changed'],
    inject: async ({ topic }) => {
      await deleteTopic(admin, topic)
      await create(topic, RECORDS)
    },
  },
  {
    name: 'ACL revoked at the brokers',
    // A broker may serve the rest of the scan before it learns of the ACL.
    outcomes: ['forbidden', 'complete'],
    inject: ({ topic }) => {
      const resource = { resourceType: AclResource.topic, resourceName: topic, patternType: PatternType.literal }
      const rule = { ...resource, principal: 'User:*', host: '*' }
      return addAcls(admin, [
        { ...rule, operation: AclOperation.read, permission: Permission.deny },
        { ...rule, operation: AclOperation.delete, permission: Permission.allow },
      ])
    },
  },
  {
    name: 'all nodes killed and restarted',
    outcomes: ['complete', 'unavailable'],
    inject: async () => {
      await Promise.all(nodes.ids.map((id) => nodes.kill(id)))
      // `heal` waits for them, so that the scan meets nodes that are down or still starting.
      restarts.push(...nodes.ids.map((id) => nodes.start(id)))
    },
  },
  {
    name: 'all nodes killed',
    outcomes: ['unavailable'],
    inject: () => Promise.all(nodes.ids.map((id) => nodes.kill(id))),
  },
]

const faultOf = (seed: number): Fault => FAULTS.at((seed - 1) % FAULTS.length)!

const restarts: Promise<unknown>[] = []

async function heal(topic: string): Promise<void> {
  await Promise.all(restarts.splice(0))
  for (const id of nodes.up) nodes.resume(id)
  await Promise.all(nodes.ids.filter((id) => !nodes.up.includes(id)).map((id) => nodes.start(id)))
  await deleteTopic(admin, topic, { repeat: true })
  await waitFor('three brokers', 60_000, async () => (await admin.refresh([])).nodes.length === 3)
}

/** Returns the outcome: `complete`, an error's code, or a description of a wrong answer. */
async function disturbedScan(subject: QuerySubject, topic: string, fault: Fault, seed: number): Promise<string> {
  await create(topic, 0)
  const scan: Scan = { topic, random: new Prng(`query ${seed}`), mayRead: true }
  const cluster = connect(fault.outcomes.includes('complete') ? 30_000 : 5_000)
  // A scan with fields reads a sample first, so that the fault may also strike during the sample. Values with a format have none.
  const fields = seed % 3 === 0
  const faultAt = 1 + scan.random.below(5)
  let fetches = 0
  let injection: unknown
  const onFetched = async (): Promise<void> => {
    if (++fetches === faultAt) injection = fault.inject(scan)
    await injection
  }
  const formats = fields ? {} : ({ value: 'hex' } as const)
  const id = fields ? 'id' : "(decode(_kafka_value_bytes) ->> 'id')::BIGINT"
  const sql = `SELECT count(*), count(DISTINCT ${id}), min(${id}), max(${id}) FROM ${topic}`
  try {
    const { rows } = await subject.ask({ cluster, onFetched, mayRead: () => scan.mayRead }, { sql, formats })
    if (fetches < faultAt) return 'an undisturbed scan'
    return rows.join() === [RECORDS, RECORDS, 0, RECORDS - 1].join() ? 'complete' : `the wrong answer ${rows.join()}`
  } catch (error) {
    if ((error as Error).name !== 'QueryError') throw error
    return (error as QueryError).code
  } finally {
    cluster.close()
    await injection
    await heal(topic)
  }
}

const counts = new Map<string, number>()

async function firstViolation(bug?: string): Promise<string | undefined> {
  const subject = new QuerySubject(bug)
  try {
    for (const seed of seedsIn(range)) {
      const fault = faultOf(seed)
      const outcome = await disturbedScan(subject, `${bug ?? 'scan'}_${seed}`.replaceAll('-', '_'), fault, seed)
      const line = `${fault.name}: ${outcome}`
      if (!fault.outcomes.some((allowed) => allowed === outcome)) return `seed ${seed}, ${line}`
      counts.set(line, (counts.get(line) ?? 0) + 1)
    }
    return undefined
  } finally {
    await subject.close()
  }
}

const tried = new Set(seedsIn(range).map(faultOf))
const untried = FAULTS.filter((fault) => !tried.has(fault)).map(({ name }) => name)
console.log(formatSeedRange(range) + (untried.length === 0 ? '' : `; not tried: ${untried.join(', ')}`))

try {
  await nodes.open()
  for (const bug of values.bugs ? bugsOfCheck('faults') : []) {
    const violation = await firstViolation(bug)
    console.log(`${bug}: ${violation === undefined ? 'NOT FOUND' : `found by ${violation}`}`)
    // A bug that only causes another error would not show that the scans notice a wrong answer.
    if (!/: (the wrong answer|complete)/.test(violation ?? '')) process.exitCode = 1
  }
  if (!values.bugs) {
    const violation = await firstViolation()
    for (const line of [...counts.keys()].toSorted()) console.log(`${line} (${counts.get(line)})`)
    if (violation !== undefined) {
      console.log(`FAILED: ${violation}\nRepeat it with: node verify/query/faults.ts --seeds 1 --from SEED`)
      process.exitCode = 1
    }
  }
} finally {
  admin.close()
  await nodes.close()
  await directory.remove()
}
