// The parts of `npm run verify` that run real nodes: under faults, and with foreign clients and engines.

import { SICKNESSES } from '#foundation/env/sickness.ts'
import { STREAMS_PROTOCOLS } from '../../harness/kafka/streams-protocols.ts'
import { type Command, node, type Part, scenarios, shares, slot, task } from '../runner/part.ts'

const chaos = (args: string): Command => ['bin/chronik', 'chaos', ...args.split(' ')]
const compat = (args: string): Command => task('compat', args)
const query = (args: string): Command => node(`verify/query/${args}`)
const queryTests = (file: string): Command => node(`--test verify/query/${file}.suite.ts`)

function queryPart(seed: number): Part {
  const tests = ['answers', 'http', 'runaway', 'truncation'].map(queryTests)
  const random = (seeds: number): Command => query(`random.ts --from ${seed} --seeds ${seeds}`)
  const mixed = (seeds: number): Command => query(`mixed.ts --from ${seed} --seeds ${seeds}`)
  const faults = (seeds: number): Command => query(`faults.ts --from ${seed} --seeds ${seeds}`)
  const excluded = (seeds: number): Command => query(`excluded.ts --from ${seed} --seeds ${seeds}`)
  const always = [
    slot(10, query('excluded.ts --bugs')),
    slot(55, queryTests('confinement')),
    slot(100, query('random.ts --bugs')),
    slot(55, query('mixed.ts --bugs')),
    slot(20, query('faults.ts --bugs')),
  ]
  return {
    name: 'query',
    what: 'SQL over topics against DuckDB and computed answers, under faults, confined, and beside a producer; the planted bugs',
    gate: [slot(80, ...tests), slot(30, random(25), mixed(50), excluded(150)), slot(45, faults(8)), ...always],
    sample: [query('random.ts --seeds 12')],
  }
}

function growingPart(seed: number): Part {
  const simulated = node('--test verify/members/growing.suite.ts')
  const zoneBugs = node('verify/zones/main.ts --bugs --seeds 40')
  const whatIf = node('--test verify/zones/what-if.suite.ts')
  const released = node('--test verify/members/processes.suite.ts')
  const underLoad = (runs: number, from: number): Command =>
    node(`verify/members/under-load.ts --runs ${runs} --seed ${from}`)
  const zones = (args: string): Command => node(`verify/zones/main.ts --from ${seed} ${args}`)
  const zoneSearches = ['--seeds 400', '--losses --seeds 7', '--guarantees --seeds 14', '--assurances --seeds 60'].map(
    zones,
  )
  return {
    name: 'growing',
    what: 'clusters grow and shrink: in simulated time, and as real processes on data of the last release',
    gate: [
      slot(15, simulated),
      slot(95, released, underLoad(1, seed), chaos(`reassign --seed ${seed}`), ...zoneSearches, whatIf),
      slot(65, zoneBugs),
      slot(150, ...[1, 2, 3, 4, 5].map((part) => node(`verify/moves/main.ts --seed ${seed} --part ${part}/5`))),
    ],
    release: zoneSearches,
    // Only seed 1 replaces all of the first nodes.
    rotation: [underLoad(1, 1)],
    sample: [simulated],
  }
}

const MAIN_CLIENTS = 'kcat confluent kafka-python kafkajs platformatic java'
const CLIENT_SUITES = [
  'groups compaction packages schedules',
  'tools share-tools image-tools reassignments responses codec configs access acls delegation-tokens quotas logins',
  'transactions consumer-protocol share-consumers job-controls outbox redrive truncation',
  // Alone, because it is not runnable without CONFLUENT_KAFKA_PYTHON_GIT, which would hide other suites' results.
  'registry',
  'streams-groups',
  'sql sql-kafka',
  'objects tiering store-versitygw store-seaweedfs store-rclone',
  'store-azurite',
  'console iceberg-dev',
  'prometheus manual',
  'quickstart client-guides',
].map(compat)

const CLIENT_DEFECTS = ['kafka', 'chronik'].map((system) => node(`verify/clients/defects/main.ts --system ${system}`))

const CLIENTS: Part = {
  name: 'clients',
  what: "unmodified Kafka clients, Kafka's tools, frameworks, object stores, Prometheus and a browser",
  gate: [
    slot(115, compat(MAIN_CLIENTS)),
    slot(
      380,
      ...CLIENT_SUITES,
      ...CLIENT_DEFECTS,
      compat('link-metadata mirror'),
      compat('debezium'),
      compat('job-kills'),
      compat('key-order'),
      compat('webhooks push'),
      compat('payloads'),
      ...shares(compat('migration'), 7),
      ...shares(compat('ecosystem'), 5),
      ...shares(compat('installs'), 2),
    ),
  ],
  sample: [compat('kcat confluent kafka-python java acls')],
  docsRead: 'examples',
}

function icebergPart(seed: number): Part {
  const kills = (args: string): Command => node(`verify/iceberg/kills.ts --seed ${seed} ${args}`)
  const fileReaders = 'Polars|Daft|ClickHouse'
  return {
    name: 'iceberg-engines',
    what: 'PyIceberg, DuckDB, Spark, Polars, Daft and ClickHouse read every type and evolution; each record once after kills',
    gate: [
      slot(
        300,
        compat(`iceberg --only ^(?!.*(Spark|${fileReaders}))`),
        compat(`iceberg --only ${fileReaders}`),
        kills('--kills 15'),
      ),
    ],
    rotation: [compat('iceberg --only Spark')],
    sample: [],
    docsRead: 'examples',
  }
}

const FAILURES = [
  'leader-kill cascade two-at-once all-at-once',
  'rolling rolling-restart told-to-stop',
  'pause partition lone-replica refusals',
  'journal-damage full-disks securing',
]
/** Each half has scenarios of every kind. The seed's lowest bit chooses the half, so its other bits must choose the clients. */
const FAILURE_HALVES = [0, 1].map((half) =>
  FAILURES.flatMap((names) => names.split(' '))
    .filter((_, i) => i % 2 === half)
    .join(' '),
)
/** Only every second round of this scenario kills a leader, every fifth fills a disk, and every tenth fills all of them. */
const idempotence = (args: string): Command => scenarios('failures', 'idempotence', args)
const LOADED_UPGRADES = ['upgrade', 'standby'].map((name) => node(`verify/released/loaded/${name}.ts`))

function failuresPart(seed: number): Part {
  const oneClient = (names: string): Command => scenarios('failures', names, `--rotate ${seed}`)
  const consumers = (args: string): Command => node(`verify/clients/consumers.ts ${args}`)
  const kill = (cycles: number): Command => task('kill', `--cycles ${cycles} --seed ${seed}`)
  return {
    name: 'failures',
    what: 'real processes killed, paused, cut off and upgraded under real clients',
    gate: [
      slot(25, kill(5)),
      slot(320, ...FAILURE_HALVES.map((names) => scenarios('failures', names, `--rotate ${Math.floor(seed / 2)}`))),
      slot(60, idempotence(`--repeat 5 --rotate ${seed}`), consumers(`--faults 5 --seed ${seed}`)),
      slot(60, consumers('--bugs --faults 3')),
      slot(330, oneClient('upgrade'), ...LOADED_UPGRADES),
    ],
    release: [
      ...['upgrade', FAILURES[0]!].map(oneClient),
      ...LOADED_UPGRADES,
      idempotence(`--repeat 10 --rotate ${seed}`),
      node(`verify/soak/main.ts --seed ${seed}`),
    ],
    sample: [task('kill', '--cycles 3 --seed 1'), task('failures', '--short')],
  }
}

function chaosPart(seed: number): Part {
  const seeded = (args: string): Command => chaos(`${args} --seed ${seed}`)
  const failures = ['mixed --minutes 1', 'disk-full', 'disaster', 'rollback', 'zone-loss'].map(seeded)
  // A flapping node backs off for minutes, which only the simulation has time for.
  const sickNode = SICKNESSES.filter((name) => name !== 'flapping').map((name) =>
    seeded(`sick-node --sickness ${name}`),
  )
  return {
    name: 'chaos',
    what: '`chronik chaos` finds no loss, and finds every planted bug',
    gate: [slot(115, ...failures, ...sickNode), slot(40, seeded('exactly-once')), slot(480, task('chaos-bugs'))],
    release: failures,
    sample: [chaos('disaster --seed 3')],
  }
}

function recoveryPart(seed: number): Part {
  const modes = (moments: number): Command[] =>
    ['restore', 'failover'].flatMap((mode) =>
      STREAMS_PROTOCOLS.map((protocol) =>
        node(`verify/recovery/streams.ts --mode ${mode} --protocol ${protocol} --moments ${moments} --seed ${seed}`),
      ),
    )
  return {
    name: 'recovery',
    what: 'an exactly-once Kafka Streams application loses its cluster, and resumes after a restore or a failover',
    gate: [slot(60, ...modes(1))],
    sample: [],
  }
}

function parityPart(seed: number): Part {
  const parity = (args: string): Command => node(`verify/parity/main.ts ${args}`)
  // Five seeds share their faults if they follow a multiple of five.
  const faults = (seeds: number): Command => parity(`--faults --from ${seed - (seed % 5) + 1} --seeds ${seeds}`)
  const answers = (seeds: number): Command => parity(`--from ${seed} --seeds ${seeds}`)
  return {
    name: 'parity',
    what: "seeded requests get Apache Kafka's responses, and keep its invariants under faults",
    gate: [slot(155, answers(150), faults(5), parity('--rediscover'))],
    sample: [],
  }
}

const KAFKA_SUITE = node('verify/kafka-suite/main.ts')

const KAFKA_TESTS: Part = {
  name: 'kafka-suite',
  what: "Apache Kafka's own integration tests pass, except for the listed ones",
  gate: [slot(360, ...shares(KAFKA_SUITE, 24))],
  rotation: ['connect', 'streams'].map((suite) => node(`verify/kafka-suite/main.ts --suite ${suite}`)),
  sample: [],
}

function lagPart(seed: number): Part {
  const hours = (count: number): Command => node(`verify/lag/main.ts --from ${seed} --seeds ${count}`)
  const [bugs, clients] = [node('verify/lag/main.ts --bugs'), node('verify/lag/clients.suite.ts')]
  const days = (seeds: number): Command => node(`verify/lag/days/main.ts --from ${seed} --seeds ${seeds}`)
  const [dayBugs, restart] = [node('verify/lag/days/main.ts --bugs'), node('verify/lag/restart.suite.ts')]
  return {
    name: 'lag',
    what: 'healthy groups raise no alarm, and real consumers in trouble are named',
    gate: [slot(35, hours(1)), slot(40, bugs), slot(115, clients), slot(25, days(3)), slot(110, dayBugs)],
    rotation: [restart],
    sample: [],
  }
}

function applyPart(seed: number): Part {
  const search = (args: string): Command => node(`verify/apply/main.ts --from ${seed} ${args}`)
  const [bugs, starts] = [node('verify/apply/main.ts --bugs'), node('verify/apply/starts.suite.ts')]
  return {
    name: 'apply',
    what: '`chronik apply` converges under kills, and grants nothing extra',
    gate: [slot(40, search('--seeds 10')), slot(105, bugs), slot(60, starts, search('--kafka --seeds 1'))],
    sample: [],
    docsRead: 'examples',
  }
}

const JOB_CHECKS = [
  'verify/jobs/cron-year.ts',
  'verify/jobs/bullmq/nestjs.ts',
  'verify/jobs/bullmq/bull-board.ts',
  'verify/jobs/bullmq/kills.ts --kills 10',
  'verify/jobs/bullmq/limits.ts',
  'verify/jobs/limits.ts',
  'verify/jobs/deduplication-kills.ts --kills 8',
  'verify/jobs/unique-kills.ts --kills 6',
  'bench/job-retries.ts --only restart --seconds 5',
].map(node)

const JOBS: Part = {
  name: 'jobs',
  what: 'repeating jobs over a year, deduplication and unique ids under kills, BullMQ, and jobs across a rolling restart',
  gate: [slot(50, ...JOB_CHECKS)],
  sample: [],
  docsRead: 'examples',
}

const KEYS: Part = {
  name: 'keys',
  what: 'lookups of keys on real nodes are linearizable, by Porcupine, under kills, compaction and damaged indexes',
  gate: [slot(60, node('verify/keys/kills.ts --kills 8'), node('verify/keys/kills.ts --kills 1 --stale'))],
  sample: [],
}

const SSO: Part = {
  name: 'sso',
  what: 'single sign-on against Keycloak and behind nginx, with a browser and real clients',
  gate: [slot(245, node('--test --test-concurrency=1 test/sso/keycloak.suite.ts test/sso/nginx.suite.ts'))],
  sample: [],
  docsRead: 'examples',
}

const kerberos = (args: string): Command => node(`verify/kerberos/${args}`)

const KERBEROS: Part = {
  name: 'kerberos',
  what: "kcat, Java and Chronik's client log in with the tickets of MIT's KDC as on Kafka, and memory stays flat",
  gate: [slot(45, ...['logins', 'node', 'client', 'libraries'].map((name) => kerberos(`${name}.suite.ts`)))],
  sample: [],
}

const TIMING = node('--test --test-concurrency=1 test/timing/*.test.ts')

export const processParts = (seed: number): Part[] => [
  {
    name: 'timing',
    what: 'what must happen within a real time: stops, timers, HTTP timeouts, and the detection of a lost peer',
    gate: [slot(35, TIMING)],
    sample: [TIMING],
  },
  {
    name: 'payload-costs',
    what: "the costliest payloads keep a node within a budget of 384 MiB, and let another topic's records pass",
    gate: [slot(70, node('--test verify/payloads/costs.suite.ts'))],
    sample: [],
  },
  queryPart(seed),
  growingPart(seed),
  {
    name: 'slow-network',
    what: 'backup, restore and a link as real processes behind 250 ms of latency and 5 Mbit/s',
    gate: [slot(155, node('--test verify/slow-network/processes.suite.ts'))],
    sample: [],
  },
  recoveryPart(seed),
  CLIENTS,
  JOBS,
  KEYS,
  SSO,
  KERBEROS,
  applyPart(seed),
  lagPart(seed),
  parityPart(seed),
  KAFKA_TESTS,
  icebergPart(seed),
  failuresPart(seed),
  chaosPart(seed),
]
