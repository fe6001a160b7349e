// Compares the schema formats with their reference implementations:
//
//   avro       verdicts and printed schemas of seeded random pairs, with Apache Avro's Java library
//   protobuf   descriptors of the sample files and of Google's own .proto files, with protoc
//
//   node test/compat/schemas/run.ts [--only avro|protobuf] [--pairs 10000] [--seed 1]
//
// Needs Java 17, Maven and Python; Avro's jars and protoc are kept under .cache/.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { compareWithApacheAvro } from './avro.ts'
import { compareWithProtoc } from './protobuf.ts'

const { values } = parseProgramArguments(import.meta.filename, {
  options: {
    only: { type: 'string' },
    pairs: { type: 'string', default: '10000' },
    seed: { type: 'string', default: '1' },
  },
})
const directory = mkdtempSync(path.join(tmpdir(), 'chronik-schemas-'))
try {
  if (values.only !== 'protobuf') {
    console.log(await compareWithApacheAvro(directory, Number(values.seed), Number(values.pairs)))
  }
  if (values.only !== 'avro') console.log(await compareWithProtoc(directory))
} finally {
  rmSync(directory, { recursive: true, force: true })
}
