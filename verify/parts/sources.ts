// The parts of `npm run verify` that check the sources without a cluster of real processes: lint, long tests, fuzzers, models, mutants.

import { type Command, node, type Part, slot, task } from '../runner/part.ts'

const OPEN_FIXTURES = node('--test verify/released/open-fixtures.suite.ts')
const MIGRATION_CRASHES = node('--test verify/released/migration/crashes.suite.ts')
const SURFACE = node('--test verify/released/surface.suite.ts')

const EXHAUSTIVE: readonly Command[] = [
  'accepted-loss commands/scaling key-store protocol/fuzz fetch-set copied-batches records/scratch',
  'wide-link',
  'link-cut node/heap',
  'wide-values columns/avro/read columns/protobuf/read',
  'table-maintenance topic-rules/protection streams/ownership delivery/key-order',
  'integration/limits',
  'sim/contract survival multiraft.test liveness.property voter-change transport/faults loss-acceptance',
  'producer/producer consumer/consumer compaction/compaction compacted-reads record-input new-disk',
].map((files) => ['env', 'EXHAUSTIVE_TESTS=1', ...task('test', files)])

export function sourceParts(seed: number): Part[] {
  const schemaPairs = node(`test/compat/schemas/run.ts --from ${seed}`)
  const fuzzSchemas = (seeds: number): Command => node(`verify/schemas/fuzz.ts --from ${seed} --seeds ${seeds}`)
  const fuzzRequests = ['--seeds 16', '--seeds 8 --http'].map((more) =>
    node(`verify/requests/main.ts --from ${seed} ${more}`),
  )
  const fuzzStorage = (seeds: number): Command => task('fuzz', `--from ${seed} --seeds ${seeds} --jobs 2`)
  const histories = (seeds: number): Command => [
    'env',
    `HISTORY_FIRST_SEED=${seed}`,
    `HISTORY_SEEDS=${seeds}`,
    ...task('test', 'histor'),
  ]
  const mutants = (target: string, count: number, more = ''): Command =>
    task('mutants', `--target ${target} --sample ${count} ${more}`)
  // A mutant without a recorded result may be equivalent, which takes a reader to decide. So the seed draws only from the known ones.
  const known = `--known --sample-seed ${seed}`
  const knownMutants = [mutants('storage', 20, known), mutants('raft', 50, known)]
  return [
    {
      name: 'lint',
      what: 'types, lint and format',
      gate: [slot(80, task('lint'))],
      sample: [task('lint')],
      isCpuBound: true,
      docsRead: 'nothing',
    },
    {
      name: 'long-tests',
      what: 'the longest tests of whole nodes and commands, which `npm test` leaves out',
      gate: [slot(340, task('test', '--long'))],
      sample: [task('test', '--long --sample')],
    },
    {
      name: 'released',
      what: 'the data directories, buckets and backups of released builds open whole, and their public names remain',
      gate: [slot(110, OPEN_FIXTURES), slot(180, MIGRATION_CRASHES), slot(20, SURFACE)],
      sample: [OPEN_FIXTURES],
      isCpuBound: true,
    },
    {
      name: 'exhaustive',
      what: 'every case of the tests that `npm test` only samples; fuzzed requests',
      gate: [slot(150, ...EXHAUSTIVE, ...fuzzRequests, node('verify/age/coordinators.ts --days 30'))],
      sample: [],
    },
    {
      name: 'schemas',
      what: 'the schema formats and record codecs against their reference implementations and test suites, and fuzzed',
      gate: [
        slot(20, schemaPairs),
        slot(20, fuzzSchemas(500)),
        slot(30, node(`test/compat/records/run.ts --seed ${seed}`)),
      ],
      sample: [node('verify/schemas/fuzz.ts --seeds 60')],
      isCpuBound: true,
    },
    {
      name: 'storage',
      what: 'the storage engine under simulated kills and power cuts; random histories of tiered topics',
      gate: [slot(20, fuzzStorage(230)), slot(10, histories(20))],
      sample: [task('fuzz', '--seeds 30 --jobs 1')],
      isCpuBound: true,
    },
    {
      name: 'model',
      what: 'replication, voter changes, idle groups, transactions, cuts and rollbacks as TLA+ models, and their broken variants',
      gate: [slot(300, task('model', `--rotate ${seed}`))],
      sample: [],
    },
    {
      name: 'mutants',
      what: 'the tests notice a seeded sample of the mutations of storage and Raft',
      // About every second sample of Raft has a mutant that hangs its tests until their timeout.
      gate: [slot(190, ...knownMutants)],
      sample: [],
      docsRead: 'nothing',
    },
  ]
}
