// Searches for differences between Chronik and Apache Kafka with seeded sequences of requests (verify/parity/README.md).
//
//   node verify/parity/main.ts [--faults] [--from N] [--seeds N]
//
//   --from N         the first seed (default 1)
//   --seeds N        the number of sequences (default 200, or 5 with --faults)
//   --faults         checks invariants on three nodes under faults, instead of comparing the responses of one node
//   --system NAME    with --faults, runs only `chronik` or only `kafka`
//   --checkout DIR   runs the Chronik of another built checkout
//   --rediscover     runs --faults on release 0.4.0, or on --checkout, and fails unless it finds the known bugs of that release

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { choiceOf, exitOnUsageError, parseProgramArguments, UsageError } from '../../harness/command-line.ts'
import { THIS_BUILD } from '../../harness/paths.ts'
import { buildRelease } from '../../harness/released/checkout.ts'
import { releaseOf } from '../../harness/released/releases.ts'
import { formatSeedRange, seedRangeOf, seedsIn } from '../../harness/seed-range.ts'
import { formatCommandLine } from '#commands/testbed/processes/process.ts'
import { LISTED_DIFFERENCES } from './answers/listed.ts'
import { searchAnswers } from './answers/search.ts'
import type { Invariant } from './faults/invariants.ts'
import { searchUnderFaults } from './faults/search.ts'
import { type Finding, SYSTEM_NAMES } from './systems.ts'

const BUGS_OF_0_4: readonly Invariant[] = ['connection-order', 'epoch-order', 'healthy-leader', 'stateless-producer']

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    from: { type: 'string', default: '1' },
    seeds: { type: 'string' },
    faults: { type: 'boolean', default: false },
    system: { type: 'string' },
    checkout: { type: 'string' },
    rediscover: { type: 'boolean', default: false },
  },
})
const hasFaults = values.faults || values.rediscover
const { range, systems } = exitOnUsageError(() => {
  if (values.system !== undefined && !values.faults) throw new UsageError('--system needs --faults')
  const only = values.rediscover ? 'chronik' : values.system
  return {
    range: seedRangeOf({ from: values.from, seeds: values.seeds ?? (hasFaults ? '5' : '200') }),
    systems: only === undefined ? SYSTEM_NAMES : [choiceOf('system', only, SYSTEM_NAMES)],
  }
})
const checkout = path.resolve(values.checkout ?? (values.rediscover ? buildRelease(releaseOf('0.4.0')) : THIS_BUILD))
const options = { checkout, directory: mkdtempSync(path.join(tmpdir(), 'chronik-parity-')) }
// The nodes are killed on `exit`, which a signal alone would skip.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1))

async function compareAnswers(): Promise<Finding[]> {
  const { findings, listed, responses, diverged } = await searchAnswers(seedsIn(range), options)
  console.log(
    `${responses} pairs of responses compared; ${diverged} sequences ended early. Sequences with each listed difference:`,
  )
  for (const one of LISTED_DIFFERENCES)
    console.log(`${String(listed.get(one) ?? 0).padStart(6)}  ${one.apis.join(', ')}: ${one.what}`)
  return findings
}

function print(findings: readonly Finding[]): void {
  const flags = [
    ...(hasFaults ? ['--faults'] : []),
    ...(checkout === path.resolve(THIS_BUILD) ? [] : ['--checkout', checkout]),
  ]
  const sorted = findings.toSorted((a, b) => a.kind.localeCompare(b.kind) || a.seed - b.seed)
  for (const [kind, same] of Map.groupBy(sorted, (finding) => finding.kind)) {
    const { seed, detail } = same[0]!
    console.log(`${kind} (${new Set(same.map((one) => one.seed)).size} sequences)\n  seed ${seed}: ${detail}`)
    console.log(
      `  ${formatCommandLine('npx', ['node', 'verify/parity/main.ts', ...flags, '--from', String(seed), '--seeds', '1'])}`,
    )
  }
}

const findings = hasFaults
  ? (await Promise.all(systems.map((name) => searchUnderFaults(name, seedsIn(range), options)))).flat()
  : await compareAnswers()
print(findings)
const missed = BUGS_OF_0_4.filter((bug) => !findings.some(({ kind }) => kind.endsWith(bug)))
if (values.rediscover ? missed.length === 0 : findings.length === 0) {
  rmSync(options.directory, { recursive: true })
  console.log(`${formatSeedRange(range)}: ${values.rediscover ? 'every known bug was found' : 'nothing was found'}`)
} else {
  const outcome = values.rediscover ? `did not find ${missed.join(', ')}` : `${findings.length} findings`
  console.log(`${formatSeedRange(range)}: ${outcome}. The transcripts and the nodes' logs are in ${options.directory}`)
  process.exitCode = 1
}
