// The rows of backup, restore and the Iceberg writer. Each has a node of its own, because those processes read a whole cluster.

import assert from 'node:assert/strict'
import { mkdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import path from 'node:path'
import { produceWithKcat } from './command-rows.ts'
import { countEvents } from './events.ts'
import type { InterfaceRig } from './rig.ts'
import { contestOf, type InterfaceRow, type RoundCost } from './row.ts'

function emptyDirectory(rig: InterfaceRig, name: string): string {
  const directory = path.join(rig.directory, name)
  rmSync(directory, { recursive: true, force: true })
  mkdirSync(directory)
  return directory
}

/** Returns the cost and the store. */
async function backUp(rig: InterfaceRig): Promise<[RoundCost, string]> {
  const store = emptyDirectory(rig, 'store')
  return [
    await rig.measureScript(`CHRONIK_HTTP=127.0.0.1:${rig.httpPort} ${rig.chronik} backup --once --store '${store}'`),
    store,
  ]
}

const backup: InterfaceRow = {
  name: 'backup',
  title: '`backup --once`, to a directory',
  peer: 'kcat to a file, and `sync`',
  async prepare(shared, records) {
    const rig = await shared.startAnother()
    const topic = await rig.eventsTopic(records)
    const chronik = async (): Promise<RoundCost> => {
      const [cost, store] = await backUp(rig)
      const { output } = await rig.measureScript(`${rig.chronik} backup verify --json --store '${store}'`)
      assert.ok((JSON.parse(output) as { recordBytes: number }).recordBytes > statSync(rig.eventsFile(records)).size)
      return cost
    }
    const peer = async (): Promise<RoundCost> => {
      const cost = await rig.measureScript(
        `${rig.kcatReading(topic, records)} > '${rig.outputFile}' && sync '${rig.outputFile}'`,
      )
      assert.equal(countEvents(readFileSync(rig.outputFile)), records)
      return cost
    }
    return contestOf({ chronik, peer }, () => rig[Symbol.asyncDispose]())
  },
}

const restore: InterfaceRow = {
  name: 'restore',
  title: '`restore`, from a directory',
  peer: 'kcat from a file',
  async prepare(shared, records) {
    const rig = await shared.startAnother()
    const topic = await rig.eventsTopic(records)
    const [, store] = await backUp(rig)
    let rounds = 0
    const chronik = async (): Promise<RoundCost> => {
      const name = `restored_${rounds++}`
      const cost = await rig.measureScript(
        `${rig.chronik} restore --store '${store}' --topic ${topic} --rename ${topic}=${name}`,
      )
      await rig.measurePrinting(`${rig.chronik} consume -q -e ${name}`, records)
      await rig.api('DELETE', `/topics/${name}`)
      return cost
    }
    return contestOf({ chronik, peer: () => produceWithKcat(rig, records) }, () => rig[Symbol.asyncDispose]())
  },
}

const COLUMNS = {
  id: 'integer',
  customer: 'string',
  city: 'string',
  status: 'string',
  amount: 'integer',
  weight: 'number',
  time: 'string',
  note: 'string',
}

const iceberg: InterfaceRow = {
  name: 'iceberg',
  title: '`iceberg run`, from its start until the table has a JSON topic',
  peer: 'kcat, and DuckDB to a Parquet file',
  async prepare(shared, records) {
    const warehouse = emptyDirectory(shared, 'warehouse')
    const rig = await shared.startAnother(['--set', `chronik.iceberg.warehouse=${warehouse}`])
    const chronikWithHttp = `CHRONIK_HTTP=127.0.0.1:${rig.httpPort} ${rig.chronik}`
    const duckdb = `node '${path.join(import.meta.dirname, 'duckdb-query.mjs')}'`
    const schema = {
      type: 'object',
      properties: Object.fromEntries(Object.entries(COLUMNS).map(([name, type]) => [name, { type }])),
    }
    const chronik = () =>
      rig.intoScratchTopic(records, async (topic) => {
        await rig.measureScript(
          `${rig.kcat} -P -t ${topic} -l '${rig.eventsFile(records)}' &&
          echo '${JSON.stringify(schema)}' | ${rig.chronik} schema register ${topic}-value - --type json &&
          ${rig.chronik} topic alter ${topic} -c chronik.iceberg.mode=schema -c chronik.iceberg.commit.ms=1000`,
        )
        const cost = await rig.measureScript(
          `${chronikWithHttp} iceberg run & ${chronikWithHttp} iceberg status ${topic} --wait 600; code=$?; kill $!; wait; exit $code`,
        )
        const { output } = await rig.measureScript(`${chronikWithHttp} iceberg verify ${topic} --json`)
        assert.equal((JSON.parse(output) as { rows: number }).rows, records, output)
        await rig.measureScript(`${rig.chronik} topic alter ${topic} -c chronik.iceberg.mode=off`)
        return cost
      })
    const topic = await rig.eventsTopic(records)
    const parquet = path.join(rig.directory, 'events.parquet')
    const peer = async (): Promise<RoundCost> => {
      const copy = `COPY (FROM read_json('/dev/stdin', format = 'newline_delimited')) TO '${parquet}' (COMPRESSION zstd)`
      const cost = await rig.measureScript(
        `${rig.kcatReading(topic, records)} | ${duckdb} "${copy}" && sync '${parquet}'`,
      )
      const { output } = await rig.measureScript(`${duckdb} "SELECT count(DISTINCT id)::int AS ids FROM '${parquet}'"`)
      assert.deepEqual(JSON.parse(output), { ids: records })
      return cost
    }
    return contestOf({ chronik, peer }, () => rig[Symbol.asyncDispose]())
  },
}

export const copyRows: readonly InterfaceRow[] = [backup, restore, iceberg]
