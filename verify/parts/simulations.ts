// The parts of `npm run verify` that run whole clusters in the simulation. Searches for new failures begin at the run's seed. Planted
// bugs and regressions keep fixed seeds, because they test the simulation itself.

import { type Command, node, type Part, type Slot, slot, task } from '../runner/part.ts'

const sim = (args: string): Command => task('sim', args)

/** A part that searches one profile. */
interface Profile {
  readonly name: string
  readonly what: string
  /** The profile's name, if it is not the part's. */
  readonly mode?: string
  readonly seeds: number
  readonly budgetSeconds: number
  /** What the gate runs besides: planted bugs, and cases that seeds rarely reach. */
  readonly fixed: readonly Slot[]
  readonly sample?: readonly Command[]
}

const RECORDED_BUGS = sim('--mode short --bugs --recorded --seeds 10')

/** Only this planted bug runs its scenario. So the scenario must also pass without it, or any fault of its own would count as a finding. */
const withoutBug = (name: string): Slot => slot(8, sim(`--seed 1 --bug ${name} --fixed`))

const PROFILES: readonly Profile[] = [
  {
    name: 'simulation',
    what: 'whole clusters under simulated faults, also beside the last release; the planted bugs and regressions',
    mode: 'full',
    seeds: 16,
    budgetSeconds: 120,
    fixed: [
      slot(30, sim('--regressions')),
      slot(290, sim('--mode short --bugs')),
      slot(25, RECORDED_BUGS),
      slot(45, node('verify/sim/released-determinism.suite.ts')),
    ],
    // A process costs half a minute of CPU time before it is warm, so the sample runs its profiles in one.
    sample: [sim('--regressions --every-mode --seeds 1 --jobs 1'), [...RECORDED_BUGS, '--jobs', '1']],
  },
  {
    name: 'short-simulation',
    what: 'the same clusters in many short runs',
    mode: 'short',
    seeds: 16,
    budgetSeconds: 45,
    fixed: [],
  },
  {
    name: 'operators',
    what: 'backup, pruning, restore, clones, trims and misbehaving object stores in the simulation',
    seeds: 40,
    budgetSeconds: 45,
    fixed: [slot(15, sim('--mode operators --bugs'))],
  },
  {
    name: 'transactions',
    what: 'exactly-once processing under zombies, late requests and failovers in the simulation',
    seeds: 55,
    budgetSeconds: 50,
    fixed: [slot(45, sim('--mode transactions --bugs'))],
  },
  {
    name: 'groups',
    what: 'classic, consumer and share groups under failovers, pauses and migration in the simulation',
    seeds: 70,
    budgetSeconds: 35,
    fixed: [slot(40, sim('--mode groups --bugs'))],
  },
  {
    name: 'streams-simulation',
    what: 'the tasks of a streams group under failovers, pauses and lost responses in the simulation',
    mode: 'streams',
    seeds: 20,
    budgetSeconds: 10,
    fixed: [slot(10, sim('--mode streams --bugs --recorded'))],
  },
  {
    name: 'schedules',
    what: 'scheduled delivery under failovers, clock jumps, compaction and transactions in the simulation',
    seeds: 40,
    budgetSeconds: 70,
    fixed: [slot(20, sim('--mode schedules --bugs --recorded')), slot(40, sim('--mode schedules --bugs'))],
  },
  {
    name: 'jobs-simulation',
    what: "a queue's retention, retries and maintenance under faults in the simulation",
    mode: 'jobs',
    seeds: 20,
    budgetSeconds: 20,
    fixed: [slot(25, sim('--mode jobs --bugs')), withoutBug('join-keeps-expired-session')],
  },
  {
    name: 'unique-jobs',
    what: 'ids that stay unique until their job has finished, under faults in the simulation',
    seeds: 15,
    budgetSeconds: 15,
    fixed: [slot(10, sim('--mode unique-jobs --bugs --recorded'))],
  },
  {
    name: 'job-ids',
    what: 'ids that are checked where a job is appended, under faults in the simulation',
    seeds: 15,
    budgetSeconds: 30,
    fixed: [slot(20, sim('--mode job-ids --bugs --recorded'))],
  },
  {
    name: 'key-order-simulation',
    what: "each key's order in a share group under faults, upgrades, failovers and restores in the simulation",
    mode: 'key-order',
    seeds: 15,
    budgetSeconds: 25,
    fixed: [slot(20, sim('--mode key-order --bugs --recorded'))],
  },
  {
    name: 'job-controls-simulation',
    what: 'priorities, pauses and cancellations under faults in the simulation',
    mode: 'job-controls',
    seeds: 10,
    budgetSeconds: 10,
    fixed: [slot(10, sim('--mode job-controls --bugs --recorded'))],
  },
  {
    name: 'keys-simulation',
    what: 'lookups of keys under faults, and with damaged and deleted indexes, in the simulation',
    mode: 'keys',
    seeds: 15,
    budgetSeconds: 25,
    fixed: [slot(20, sim('--mode keys --bugs --recorded'))],
  },
  {
    name: 'job-results-simulation',
    what: 'one outcome for each job under faults in the simulation',
    mode: 'job-results',
    seeds: 10,
    budgetSeconds: 20,
    fixed: [slot(20, sim('--mode job-results --bugs --recorded'))],
  },
  {
    name: 'limits-simulation',
    what: "a queue's rate and concurrency limits under faults in the simulation",
    mode: 'limits',
    seeds: 15,
    budgetSeconds: 20,
    fixed: [slot(15, sim('--mode limits --bugs'))],
  },
  {
    name: 'response-order',
    what: 'the order of responses, and the leaders and epochs that each node reports, under faults in the simulation',
    mode: 'responses',
    seeds: 30,
    budgetSeconds: 15,
    fixed: [slot(10, sim('--mode responses --bugs'))],
  },
  {
    name: 'validation-thread',
    what: 'the verdicts and the order of batches that a slow or dying thread validates in the simulation',
    mode: 'validation',
    seeds: 10,
    budgetSeconds: 10,
    fixed: [slot(10, sim('--mode validation --bugs'))],
  },
  {
    name: 'registry',
    what: 'the schema registry and schema id validation under failovers and compaction in the simulation',
    seeds: 40,
    budgetSeconds: 30,
    fixed: [slot(30, sim('--mode registry --bugs --recorded'))],
  },
  {
    name: 'payloads-simulation',
    what: 'payload validation under failovers, starved threads and changing configs in the simulation',
    mode: 'payloads',
    seeds: 8,
    budgetSeconds: 10,
    fixed: [slot(10, sim('--mode payloads --bugs --recorded'))],
  },
  {
    name: 'membership',
    what: 'joins, removals, reassignments and the balancer under faults in the simulation; elections among 24 nodes',
    seeds: 55,
    budgetSeconds: 50,
    fixed: [
      slot(45, sim('--mode membership --bugs --recorded')),
      slot(30, node('verify/sim/features/membership/elections.suite.ts')),
    ],
  },
  {
    name: 'shards',
    what: 'machines with several shards, in the simulation and as real processes',
    seeds: 12,
    budgetSeconds: 30,
    fixed: [
      slot(15, sim('--mode shards --bugs --recorded')),
      slot(115, node('--test verify/shards/processes.suite.ts')),
    ],
  },
  {
    name: 'cells',
    what: 'quiet peers among 24 shards, under power cuts, freezes, one-way links and rollbacks in the simulation',
    seeds: 4,
    budgetSeconds: 25,
    fixed: [slot(20, sim('--mode cells --bugs --recorded'))],
  },
  {
    name: 'scrub',
    what: 'disks that decay silently, in the simulation and as real processes',
    seeds: 8,
    budgetSeconds: 15,
    fixed: [
      slot(15, sim('--mode scrub --bugs')),
      withoutBug('permit-outlives-damage'),
      slot(15, node('--test verify/storage/scrub-processes.suite.ts')),
    ],
  },
  {
    name: 'rollback',
    what: 'a node that returns from a snapshot of its disk in the simulation',
    seeds: 16,
    budgetSeconds: 15,
    fixed: [slot(10, sim('--mode rollback --bugs')), withoutBug('damaged-segment-matches')],
  },
  {
    name: 'no-rollback',
    what: 'the same faults without a rollback, which no node may report',
    seeds: 4,
    budgetSeconds: 7,
    fixed: [],
  },
  {
    name: 'positions',
    what: 'classic, consumer and share groups whose log is cut by rollbacks and accepted losses in the simulation',
    seeds: 16,
    budgetSeconds: 25,
    fixed: [slot(20, sim('--mode positions --bugs'))],
  },
  {
    name: 'readers',
    what: "everything that holds a position in a topic, through any two events of the topic's life, in the simulation",
    // 81 consecutive seeds run every pair of events.
    seeds: 81,
    budgetSeconds: 60,
    fixed: [slot(25, sim('--mode readers --bugs --recorded'))],
  },
  {
    name: 'compaction',
    what: 'compaction with little memory, expiring producers, repairs and power cuts in the simulation',
    seeds: 6,
    budgetSeconds: 20,
    fixed: [slot(15, sim('--mode compaction --bugs'))],
  },
  {
    name: 'expiry',
    what: 'the early expiry of transactional ids under power cuts in the simulation',
    seeds: 4,
    budgetSeconds: 10,
    fixed: [slot(10, sim('--mode expiry --bugs'))],
  },
  {
    name: 'link',
    what: 'a cluster link, its promotion and its failover under kills in the simulation; the part `clients` links real Kafkas',
    seeds: 32,
    budgetSeconds: 35,
    fixed: [
      slot(30, sim('--mode link --bugs --nodes 1')),
      withoutBug('link-trim-not-awaited'),
      slot(40, node('verify/sim/features/link/cases.suite.ts')),
    ],
  },
  {
    name: 'iceberg-simulation',
    what: 'Iceberg writers under kills, pauses and lost responses in the simulation: every snapshot has each record once',
    mode: 'iceberg',
    seeds: 27,
    budgetSeconds: 35,
    fixed: [slot(45, sim('--mode iceberg --bugs')), slot(20, node('verify/sim/features/iceberg/cases.suite.ts'))],
  },
  {
    name: 'iceberg-takeover',
    what: 'an Iceberg table that failed-over clusters take over in the simulation: old writers stop, and no record is skipped or repeated',
    seeds: 6,
    budgetSeconds: 20,
    fixed: [slot(25, sim('--mode iceberg-takeover --bugs'))],
  },
  {
    name: 'sick',
    what: 'nodes that hang, crawl or flap in the simulation: they are demoted, and clients are served meanwhile',
    // Fourteen consecutive seeds run every scenario.
    seeds: 14,
    budgetSeconds: 35,
    fixed: [slot(33, sim('--mode sick --bugs --seeds 5'))],
  },
  {
    name: 'distance',
    what: 'elections, moves and copies among simulated nodes that are up to 450 ms apart',
    // Five consecutive seeds run every scenario.
    seeds: 5,
    budgetSeconds: 12,
    fixed: [slot(12, sim('--mode distance --bugs --seeds 2'))],
  },
  {
    name: 'racks',
    what: 'preferred leader racks in the simulation, while a backup, a link and Iceberg writers read from a follower',
    seeds: 2,
    budgetSeconds: 15,
    fixed: [slot(12, sim('--mode racks --bugs --seeds 5'))],
  },
  {
    name: 'scale',
    what: 'recovery with 49,000 partitions on simulated nodes with a finite CPU',
    seeds: 1,
    budgetSeconds: 15,
    fixed: [slot(20, sim('--mode scale --bugs --recorded --seeds 3'))],
  },
  {
    name: 'combined',
    what: 'transactions, groups, queues, replica moves, tiering, the registry, backup, Iceberg and a link in one simulated cluster',
    seeds: 16,
    budgetSeconds: 75,
    fixed: [slot(65, sim('--mode combined --bugs'))],
  },
  {
    name: 'recovery-simulation',
    what: 'an exactly-once pipeline with a backup, a link and Iceberg tables in the simulation: restores and failovers keep it exact',
    mode: 'recovery',
    seeds: 3,
    budgetSeconds: 20,
    fixed: [slot(55, sim('--mode recovery --bugs'))],
  },
]

export const simulationParts = (seed: number): Part[] => [...profileParts(seed), backupPart(seed), agePart(seed)]

function agePart(seed: number): Part {
  const aged = node(`verify/age/main.ts --seed ${seed}`)
  const bugs = node('verify/age/main.ts --bugs --times 3')
  return {
    name: 'age',
    what: 'a simulated cluster with all features at ten times its age: its start, memory, disks, buckets and I/O do not grow',
    gate: [slot(300, aged), slot(110, bugs)],
    sample: [],
    isCpuBound: true,
  }
}

function backupPart(seed: number): Part {
  const search = (count: number): Command => node(`verify/backup/main.ts --seed ${seed} --seeds ${count}`)
  const bugs = node('verify/backup/main.ts --bugs')
  return {
    name: 'backup-simulation',
    what: 'backups under compaction, pauses and rollbacks in the simulation: each restore has the live keys of its source',
    gate: [slot(30, search(10)), slot(40, bugs)],
    sample: [],
    isCpuBound: true,
  }
}

function profileParts(seed: number): Part[] {
  return PROFILES.map(({ name, what, mode = name, seeds, budgetSeconds, fixed, sample = [] }) => ({
    name,
    what,
    gate: [slot(budgetSeconds, sim(`--mode ${mode} --from ${seed} --seeds ${seeds}`)), ...fixed],
    sample,
    isCpuBound: true,
  }))
}
