// Compares the record codecs with judges from outside the project:
//
//   json-suite   the official JSON Schema Test Suite, from the source package of Python's jsonschema
//   conformance  Google's conformance runner for Protobuf
//   avro-data    the examples in the tests of Apache Avro's Python library
//   altered      valid and altered records, with the verdicts of fastavro, Google's protobuf and Python's jsonschema
//   patterns     random patterns, with the verdicts of JavaScript's engine
//
//   node test/compat/records/run.ts [--only NAME] [--records 10000] [--seed 1]
//
// Needs Python and micromamba. What it installs is kept under .cache/.

import { choiceOf, exitOnUsageError, parseProgramArguments } from '../../../harness/command-line.ts'
import { seedRangeOf } from '../../../harness/seed-range.ts'
import { runProtobufConformance } from './conformance.ts'
import { runJsonSchemaSuite } from './json-suite.ts'
import { compareRandomPatterns } from './patterns.ts'
import { compareAlteredRecords, readAvroExamples } from './python-verdicts.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    only: { type: 'string' },
    records: { type: 'string', default: '10000' },
    seed: { type: 'string', default: '1' },
  },
})
const { from: seed, count } = exitOnUsageError(() =>
  seedRangeOf({ from: values.seed, seeds: values.records }, 'records'),
)
/** Each throws if it finds a difference that is not explained, and otherwise returns a summary. */
const judges: Record<string, () => Promise<string> | string> = {
  'json-suite': runJsonSchemaSuite,
  conformance: runProtobufConformance,
  'avro-data': readAvroExamples,
  altered: () => compareAlteredRecords(seed, count),
  patterns: () => compareRandomPatterns(seed, count),
}
const names = Object.keys(judges)
const chosen = exitOnUsageError(() => (values.only === undefined ? names : [choiceOf('only', values.only, names)]))
console.log(`seed ${seed}`)
for (const name of chosen) console.log(`${name}: ${await judges[name]!()}`)
