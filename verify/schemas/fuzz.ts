// Fuzzes the parsers of Avro, Protobuf and JSON schemas, their compatibility checks, and the record decoders.
//
//   node verify/schemas/fuzz.ts [--seeds 2000] [--seed 1]

import { SchemaFuzzer } from '../../src/schemas/testing/fuzz.ts'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { checkJsonSchemaVerdict } from './json-verdicts.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: { seeds: { type: 'string', default: '2000' }, seed: { type: 'string', default: '1' } },
})
const fuzzer = new SchemaFuzzer()
const first = Number(values.seed)
let failures = 0
let compatible = 0
for (let seed = first; seed < first + Number(values.seeds) && failures < 5; seed++) {
  try {
    fuzzer.round(seed)
    if (checkJsonSchemaVerdict(seed)) compatible += 1
  } catch (error) {
    failures += 1
    console.error(
      `node verify/schemas/fuzz.ts --seed ${seed} --seeds 1\n${error instanceof Error ? error.stack : String(error)}`,
    )
  }
}
const { accepted, refused } = fuzzer.counts
console.log(
  `${accepted} inputs accepted, ${refused} refused; ${compatible} compatible JSON Schema pairs confirmed; ${failures} failures`,
)
process.exitCode = failures === 0 ? 0 : 1
