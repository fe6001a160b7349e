// Runs the official JSON Schema Test Suite, with its optional tests. Every schema must be accepted by the registry,
// and every valid record must pass the check, encode, and decode to the same text.

import assert from 'node:assert/strict'
import { globSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { type ExactJson, ExactJsonObject, parseExactJson, printExactJson } from '#foundation/schemas/exact-json.ts'
import { jsonSchemaCodec } from '#foundation/schemas/json-schema/codec.ts'
import { metaSchemaUri } from '#foundation/schemas/json-schema/drafts.ts'
import { createJsonSchemaFormat } from '#foundation/schemas/json-schema/format.ts'
import { readArrayKeyword } from '#foundation/schemas/json-schema/keywords.ts'
import { InvalidRecordError, type RecordCodec } from '#foundation/schemas/records/codec.ts'
import { installJsonSchemaSuite } from './packages.ts'

const DRAFTS = { draft4: 4, draft6: 6, draft7: 7, 'draft2019-09': 2019, 'draft2020-12': 2020 } as const
/** The name under which the suite's schemas refer to its other documents. Nothing is fetched. */
const REMOTES = 'http://localhost:1234/'
/** The optional files whose invalid records may pass. */
const ACCEPTED: readonly (readonly [RegExp, string])[] = [
  [/^optional\/(format\/|format-assertion|content)/, '`format` and `content…` are annotations'],
  [/^optional\/dependencies-compatibility/, '`dependencies` is no keyword after draft 7'],
  [/^optional\/zeroTerminatedFloats/, '1.0 is an integer in draft 4 too'],
]

export async function runJsonSchemaSuite(): Promise<string> {
  const root = await installJsonSchemaSuite()
  const read = (directory: string): [string, string][] =>
    globSync('**/*.json', { cwd: directory }).map((name) => [name, readFileSync(path.join(directory, name), 'utf8')])
  const remotes = read(path.join(root, 'remotes')).map(([name, text]) => ({ name: REMOTES + name, text }))
  const format = createJsonSchemaFormat()
  const [faults, accepted]: [string[], string[]] = [[], []]
  let count = 0
  for (const [directory, draft] of Object.entries(DRAFTS)) {
    for (const [file, groups] of read(path.join(root, 'tests', directory))) {
      for (const group of parseExactJson(groups) as ExactJsonObject[]) {
        const schema = group.get('schema')!
        if (schema instanceof ExactJsonObject && !schema.has('$schema')) schema.set('$schema', metaSchemaUri(draft))
        const text = printExactJson(schema)
        const source = { type: 'JSON', text, references: text.includes(REMOTES) ? remotes : [] } as const
        const codec = jsonSchemaCodec({ ...source, text: format.canonical(format.parse(source, {})).text })
        for (const test of readArrayKeyword(group, 'tests') as ExactJsonObject[]) {
          count++
          const isValid = test.get('valid') === true
          if (accepts(codec, test.get('data')!) === isValid) continue
          const why = isValid ? undefined : ACCEPTED.find(([files]) => files.test(file))?.[1]
          const names = [group, test].map((each) => printExactJson(each.get('description')!))
          if (why !== undefined) accepted.push(why)
          else faults.push(`${isValid ? 'rejected' : 'accepted'}: ${directory}/${file} ${names.join(' ')}`)
        }
      }
    }
  }
  assert.deepEqual(faults, [])
  assert.ok(count > 7000, `only ${count} tests were found`)
  const counts = [...Map.groupBy(accepted, (why) => why)].map(
    ([why, { length }]) => `\n  ${length} accepted, because ${why}`,
  )
  return `${count} tests, no false rejection${counts.join('')}`
}

function accepts(codec: RecordCodec, data: ExactJson): boolean {
  const text = printExactJson(data)
  const isValid = codec.check(Buffer.from(text)) === undefined
  if (isValid) assert.equal(codec.decode(codec.encode(data, undefined)).json, text)
  else assert.throws(() => codec.encode(data, undefined), InvalidRecordError)
  return isValid
}
