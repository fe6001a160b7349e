// The rows of `produce` and `consume` with keys, compression, CSV and Avro.

import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { type BenchEvent, benchEventOf } from './events.ts'
import type { InterfaceRig } from './rig.ts'
import { contestOf, type InterfaceRow, type RoundCost } from './row.ts'

const AVRO_TYPES = {
  id: 'long',
  customer: 'string',
  city: 'string',
  status: { type: 'enum', name: 'Status', symbols: ['new', 'paid', 'shipped'] },
  amount: 'int',
  weight: 'double',
  time: 'string',
  note: ['null', 'string'],
}
const AVRO_SCHEMA = {
  type: 'record',
  name: 'Event',
  fields: Object.entries(AVRO_TYPES).map(([name, type]) => ({ name, type })),
}
const AVRO_SUBJECT = 'events-value'
/** Separates the peer's binary records on their way to kcat. */
const AVRO_DELIMITER = '<end of record>'
const CHECKED_RECORDS = 50

const scriptPath = (name: string): string => path.join(import.meta.dirname, name)

/** The path of a file with a line for each event, after an optional header line. */
function fileOfEvents(
  rig: InterfaceRig,
  name: string,
  records: number,
  lineOf: (event: BenchEvent) => string,
  header = '',
): string {
  const file = path.join(rig.directory, `${records}-${name}`)
  if (existsSync(file)) return file
  writeFileSync(
    file,
    header + Array.from({ length: records }, (_, index) => `${lineOf(benchEventOf(index))}\n`).join(''),
  )
  return file
}

/** Checks that each line is one of the events, whose numbers may have become strings. */
function checkEvents(lines: readonly string[]): void {
  assert.ok(lines.length > 0)
  const asText = (event: object) => Object.entries(event).map(([name, value]) => [name, String(value)])
  for (const event of lines.map((line) => JSON.parse(line) as BenchEvent)) {
    assert.deepEqual(asText(event), asText(benchEventOf(Number(event.id) - benchEventOf(0).id)))
  }
}

/** A side of a contest that runs `script` on a new topic. It checks the count of the records, and the content of some. */
const producing =
  (rig: InterfaceRig, records: number, script: (topic: string) => string, readOptions = '') =>
  () =>
    rig.intoScratchTopic(records, async (topic) => {
      const cost = await rig.measureScript(script(topic))
      const { output } = await rig.measureScript(
        `${rig.chronik} consume -q -e -n ${CHECKED_RECORDS} ${topic} ${readOptions}`,
      )
      checkEvents(output.trim().split('\n'))
      return cost
    })

const keyed: InterfaceRow = {
  name: 'produce-keyed',
  title: '`produce`, with keys',
  peer: 'kcat',
  prepare(rig, records) {
    const file = fileOfEvents(rig, 'keyed.txt', records, (event) => `${event.customer}|${JSON.stringify(event)}`)
    return Promise.resolve(
      contestOf({
        chronik: producing(rig, records, (topic) => `${rig.chronik} produce -q ${topic} -k '|' '${file}'`),
        peer: producing(
          rig,
          records,
          (topic) => `${rig.kcat} -P -t ${topic} -K '|' -X partitioner=murmur2 -l '${file}'`,
        ),
      }),
    )
  },
}

const compressed = (codec: string): InterfaceRow => ({
  name: `produce-${codec}`,
  title: `\`produce\`, with ${codec}`,
  peer: 'kcat',
  prepare(rig, records) {
    const file = rig.eventsFile(records)
    return Promise.resolve(
      contestOf({
        chronik: producing(rig, records, (topic) => `${rig.chronik} produce -q ${topic} -z ${codec} '${file}'`),
        peer: producing(rig, records, (topic) => `${rig.kcat} -P -t ${topic} -z ${codec} -l '${file}'`),
      }),
    )
  },
})

const csv: InterfaceRow = {
  name: 'produce-csv',
  title: '`produce --csv`',
  peer: 'DuckDB to JSON lines, then kcat',
  prepare(rig, records) {
    const cellOf = (value: unknown): string => (String(value).includes(',') ? `"${String(value)}"` : String(value))
    const header = `${Object.keys(benchEventOf(0)).join()}\n`
    const file = fileOfEvents(rig, 'events.csv', records, (event) => Object.values(event).map(cellOf).join(), header)
    const copy = `COPY (FROM read_csv('${file}', all_varchar = true)) TO '${rig.outputFile}' (FORMAT json)`
    const converting = `node '${scriptPath('duckdb-query.mjs')}' "${copy}"`
    return Promise.resolve(
      contestOf({
        chronik: producing(rig, records, (topic) => `${rig.chronik} produce -q ${topic} --csv '${file}'`),
        peer: producing(rig, records, (topic) => `${converting} && ${rig.kcat} -P -t ${topic} -l '${rig.outputFile}'`),
      }),
    )
  },
}

/** Registers the schema, and returns the shell words that run the peer's converter. */
async function prepareAvro(rig: InterfaceRig): Promise<string> {
  const file = path.join(rig.directory, 'event.avsc')
  writeFileSync(file, JSON.stringify(AVRO_SCHEMA))
  const { output } = await rig.measureScript(`${rig.chronik} schema register ${AVRO_SUBJECT} '${file}'`)
  return `node '${scriptPath('avsc-converter.mjs')}' '${file}' ${/id (\d+)/.exec(output)![1]}`
}

const avroInput: InterfaceRow = {
  name: 'produce-avro',
  title: '`produce --schema`, Avro',
  peer: 'avsc and kcat',
  async prepare(rig, records) {
    const [avsc, file] = [await prepareAvro(rig), rig.eventsFile(records)]
    const ours = (topic: string): string => `${rig.chronik} produce -q ${topic} --schema ${AVRO_SUBJECT} '${file}'`
    const theirs = (topic: string): string =>
      `${avsc} encode '${AVRO_DELIMITER}' < '${file}' > '${rig.outputFile}' &&
      ${rig.kcat} -P -t ${topic} -D '${AVRO_DELIMITER}' -l '${rig.outputFile}'`
    return contestOf({
      chronik: producing(rig, records, ours, '--decode'),
      peer: producing(rig, records, theirs, '--decode'),
    })
  },
}

const avroOutput: InterfaceRow = {
  name: 'consume-avro',
  title: '`consume --decode`, Avro',
  peer: 'kcat and avsc',
  async prepare(rig, records) {
    const [avsc, topic] = [await prepareAvro(rig), `avro_${records}`]
    await rig.api('POST', '/topics', { name: topic, partitions: 4 })
    await rig.measureScript(`${rig.chronik} produce -q ${topic} --schema ${AVRO_SUBJECT} '${rig.eventsFile(records)}'`)
    const printing = (script: string) => async (): Promise<RoundCost> => {
      const cost = await rig.measurePrinting(script, records)
      checkEvents(readFileSync(rig.outputFile).toString('utf8', 0, 100_000).split('\n').slice(0, -1))
      return cost
    }
    return contestOf({
      chronik: printing(`${rig.chronik} consume -q -e ${topic} --decode`),
      peer: printing(`${rig.kcatReading(topic, records)} -f '%R%s' | ${avsc} decode`),
    })
  },
}

export const inputRows: readonly InterfaceRow[] = [
  keyed,
  compressed('zstd'),
  compressed('lz4'),
  csv,
  avroInput,
  avroOutput,
]
