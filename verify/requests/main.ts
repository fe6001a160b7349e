// Checks that no request stops a node, fails an assertion or fails unexpectedly (decision 0145).
//
//   node verify/requests/main.ts [--seeds 4] [--from 1] [--http]

import { exitOnUsageError, parseProgramArguments } from '../../harness/command-line.ts'
import { formatSeedRange, seedRangeOf, seedsIn } from '../../harness/seed-range.ts'
import { fuzzHttp } from './http.ts'
import { fuzzKafka } from './kafka.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string', default: '4' },
    http: { type: 'boolean' },
  },
})
const range = exitOnUsageError(() => seedRangeOf(values))
console.log(formatSeedRange(range))
const accepted = new Set<string>()
let requests = 0
for (const seed of seedsIn(range)) {
  const result = await (values.http ? fuzzHttp : fuzzKafka)(seed)
  requests += result.requests
  for (const name of result.accepted) accepted.add(name)
  if (result.problems.length === 0) continue
  process.exitCode = 1
  console.log(result.problems.slice(0, 5).join('\n'))
  console.log(`node verify/requests/main.ts --from ${seed} --seeds 1${values.http ? ' --http' : ''}`)
}
console.log(`${requests} requests; ${accepted.size} kinds were accepted: ${[...accepted].toSorted().join(', ')}`)
if (accepted.size === 0) process.exitCode = 1
