// Compares the codecs with the verdicts that the Python programs in this directory print. Each line of their output is
// a schema or a record of the latest schema.

import assert from 'node:assert/strict'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { parseExactJson, printExactJson } from '#foundation/schemas/exact-json.ts'
import { parseRecordJson, type RecordCodec } from '#foundation/schemas/records/codec.ts'
import { loadRecordCodec } from '#foundation/schemas/records/load-codec.ts'
import type { SchemaType } from '#foundation/schemas/schema.ts'
import { installConformancePackage, installJudges, TEST_MESSAGES } from './packages.ts'

interface JudgedRecord {
  /** In hex. */
  readonly payload: string
  readonly isValid: boolean
  readonly isAltered: boolean
  /** Set if the judge reads the record, but has found that its own writer would not have written it. */
  readonly isIrregular?: boolean
}

type Line = JudgedRecord | { readonly type: SchemaType; readonly text: string }

/** The reasons for which an irregular record may be rejected. */
const STRICTER: Readonly<Record<SchemaType, RegExp | undefined>> = {
  // fastavro takes any byte for true, counts a negative index from the end, and has no limit on an integer's size.
  AVRO: /^(invalid boolean|invalid (enum|union) index|the int is out of range|an integer has more than 64 bits)$/,
  // Python's parser sets a map's entry aside if it has an unknown field, and then does not look at its value.
  PROTOBUF: /^(expected wire type|the required field is missing)/,
  JSON: undefined,
}

export const readAvroExamples = (): Promise<string> => compare('avro_examples.py', [])

export async function compareAlteredRecords(seed: number, count: number): Promise<string> {
  const include = path.join(await installConformancePackage(), 'include')
  const summaries: string[] = []
  for (const format of ['avro', 'protobuf', 'json']) {
    const more = format === 'protobuf' ? [include, JSON.stringify(TEST_MESSAGES)] : []
    summaries.push(`\n  ${format}: ${await compare(`altered_${format}.py`, [String(seed), String(count), ...more])}`)
  }
  return summaries.join('')
}

async function compare(program: string, args: readonly string[]): Promise<string> {
  const command = ['-B', path.join(import.meta.dirname, program), ...args]
  const { stdout } = await runOrThrow(await installJudges(), command, { timeoutMs: 600_000 })
  const counts = { written: 0, altered: 0, invalid: 0 }
  const [faults, stricter]: [string[], string[]] = [[], []]
  let schema: { type: SchemaType; text: string; codec: RecordCodec } | undefined
  for (const text of stdout.toString().trim().split('\n')) {
    const line = JSON.parse(text) as Line
    if ('type' in line) {
      schema = { ...line, codec: await loadRecordCodec({ ...line, references: [] }) }
      continue
    }
    const { type, codec } = schema!
    const payload = Buffer.from(line.payload, 'hex')
    const problem = codec.check(payload)
    counts[line.isAltered ? 'altered' : 'written']++
    if (!line.isValid) counts.invalid++
    try {
      if (line.isValid && line.isIrregular && problem !== undefined && STRICTER[type]?.test(problem.reason)) {
        stricter.push(problem.reason.replace(/ \d, found \d/, ''))
      } else assert.equal(problem === undefined, line.isValid, `ours: ${JSON.stringify(problem)}`)
      if (problem === undefined) assertReadable(codec, payload, line)
    } catch (error) {
      faults.push(`${String(error).slice(0, 600)}\n  ${text.slice(0, 600)}\n  ${schema!.text.slice(0, 100)}`)
    }
  }
  assert.equal(faults.length, 0, `${faults.length} differences from ${program}:\n${faults.slice(0, 10).join('\n')}`)
  assert.ok(counts.written > 0)
  const exceptions = [...Map.groupBy(stricter, (reason) => reason)].map(
    ([reason, { length }]) => `${length} "${reason}"`,
  )
  if (args.length === 0) return `${counts.written + counts.altered} valid records pass`
  const also = exceptions.join(', ') || 'no other'
  return `${counts.written} valid records pass; of ${counts.altered} altered ones, the judge refuses ${counts.invalid}, and we also ${also}`
}

/** Whatever passes the check must decode. What a library wrote must also encode again, to the same value. */
function assertReadable(codec: RecordCodec, payload: Uint8Array, { isAltered }: JudgedRecord): void {
  const { json, message } = codec.decode(payload)
  const value = parseRecordJson(json)
  if (isAltered) return
  const again = codec.encode(value, message)
  assert.equal(codec.check(again), undefined)
  assert.equal(printExactJson(parseExactJson(codec.decode(again).json), true), printExactJson(value, true))
}
