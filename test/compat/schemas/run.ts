// Compares the schema formats with their reference implementations:
//
//   avro       verdicts and printed schemas of seeded random pairs, with Apache Avro's Java library
//   protobuf   descriptors of the sample files and of Google's own .proto files, with protoc
//
//   node test/compat/schemas/run.ts [--only avro|protobuf] [--pairs 10000] [--from 1]
//
// Each Avro pair has a seed of its own, from --from on.
//
// Needs Java 25, Maven 3.10 and Python; Avro's jars and protoc are kept under .cache/.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { choiceOf, exitOnUsageError, parseProgramArguments } from '../../../harness/command-line.ts'
import { formatSeedRange, seedRangeOf } from '../../../harness/seed-range.ts'
import { compareWithApacheAvro } from './avro.ts'
import { compareWithProtoc } from './protobuf.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    only: { type: 'string' },
    pairs: { type: 'string', default: '10000' },
    from: { type: 'string', default: '1' },
  },
})
const { only, range } = exitOnUsageError(() => ({
  only: values.only === undefined ? undefined : choiceOf('only', values.only, ['avro', 'protobuf']),
  range: seedRangeOf({ from: values.from, seeds: values.pairs }, 'pairs'),
}))
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-schemas-'))
try {
  if (only !== 'protobuf') {
    console.log(`avro: ${formatSeedRange(range)}`)
    console.log(await compareWithApacheAvro(directory, range.from, range.count))
  }
  if (only !== 'avro') console.log(await compareWithProtoc(directory))
} finally {
  rmSync(directory, { recursive: true, force: true })
}
