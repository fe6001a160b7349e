// The rows of `produce`, `consume`, `search`, `sql` and `topic list`.

import assert from 'node:assert/strict'
import path from 'node:path'
import { benchEventOf } from './events.ts'
import type { InterfaceRig } from './rig.ts'
import { contestOf, type InterfaceRow, type RoundCost } from './row.ts'

const PHRASE = 'Parcel 77'

export function produceWithKcat(rig: InterfaceRig, records: number): Promise<RoundCost> {
  const file = rig.eventsFile(records)
  return rig.intoScratchTopic(records, (topic) => rig.measureScript(`${rig.kcat} -P -t ${topic} -l '${file}'`))
}

const produceFile: InterfaceRow = {
  name: 'produce',
  title: '`produce`, a file',
  peer: 'kcat',
  prepare(rig, records) {
    const file = rig.eventsFile(records)
    const script = (topic: string): string => `${rig.chronik} produce -q ${topic} '${file}'`
    const chronik = () => rig.intoScratchTopic(records, (topic) => rig.measureScript(script(topic)))
    return Promise.resolve(contestOf({ chronik, peer: () => produceWithKcat(rig, records) }))
  },
}

const producePipe: InterfaceRow = {
  name: 'produce-pipe',
  title: '`produce`, a pipe',
  peer: 'kcat',
  prepare(rig, records) {
    const piping = (command: string) => () =>
      rig.intoScratchTopic(records, (topic) =>
        rig.measureScript(`cat '${rig.eventsFile(records)}' | ${command} ${topic}`),
      )
    rig.eventsFile(records)
    return Promise.resolve(
      contestOf({ chronik: piping(`${rig.chronik} produce -q`), peer: piping(`${rig.kcat} -P -t`) }),
    )
  },
}

const consuming = (name: string, option: string, kcatOption: string): InterfaceRow => ({
  name,
  title: `\`consume${option}\``,
  peer: `kcat${kcatOption}`,
  async prepare(rig, records) {
    const topic = await rig.eventsTopic(records)
    return contestOf({
      chronik: () => rig.measurePrinting(`${rig.chronik} consume -q -e ${topic}${option}`, records),
      peer: () => rig.measurePrinting(`${rig.kcatReading(topic, records)}${kcatOption}`, records),
    })
  },
})

const search: InterfaceRow = {
  name: 'search',
  title: '`search`',
  peer: 'kcat and `grep -i`',
  async prepare(rig, records) {
    const topic = await rig.eventsTopic(records)
    let hits = 0
    for (let index = 0; index < records; index++) if (`Parcel ${index}`.startsWith(PHRASE)) hits++
    return contestOf({
      chronik: () => rig.measurePrinting(`${rig.chronik} search -q ${topic} '"${PHRASE}"'`, hits),
      peer: () => rig.measurePrinting(`${rig.kcatReading(topic, records)} | grep -i -F '${PHRASE}'`, hits),
    })
  },
}

const sql: InterfaceRow = {
  name: 'sql',
  title: '`sql`, filter and group',
  peer: 'DuckDB on a file',
  async prepare(rig, records) {
    const topic = await rig.eventsTopic(records)
    const expected: Record<string, number> = {}
    for (let index = 0; index < records; index++) {
      const { status, city, amount } = benchEventOf(index)
      if (status === 'paid') expected[city] = (expected[city] ?? 0) + amount
    }
    const query = (table: string): string =>
      `"SELECT city, sum(amount) AS total FROM ${table} WHERE status = 'paid' GROUP BY city"`
    const checking = (script: string) => async (): Promise<RoundCost> => {
      const cost = await rig.measureScript(script)
      const rows = cost.output
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as { city: string; total: number | string })
      assert.deepEqual(Object.fromEntries(rows.map(({ city, total }) => [city, Number(total)])), expected)
      return cost
    }
    const duckdb = `node '${path.join(import.meta.dirname, 'duckdb-query.mjs')}'`
    return contestOf({
      chronik: checking(`${rig.chronik} sql -q --json ${query(topic)}`),
      peer: checking(`${duckdb} ${query(`read_json('${rig.eventsFile(records)}')`)}`),
    })
  },
}

const topicList: InterfaceRow = {
  name: 'topic-list',
  title: '`topic list`',
  peer: 'an empty Node',
  largeRecordsMax: 100,
  hasOneSize: true,
  async prepare(rig, records) {
    const topic = await rig.eventsTopic(records)
    const chronik = async (): Promise<RoundCost> => {
      const cost = await rig.measureScript(`${rig.chronik} topic list`)
      assert.ok(cost.output.includes(topic))
      return cost
    }
    return contestOf({ chronik, peer: () => rig.measureScript("node -e ''") })
  },
}

export const commandRows: readonly InterfaceRow[] = [
  produceFile,
  producePipe,
  consuming('consume', '', ''),
  consuming('consume-json', ' --json', ' -J'),
  search,
  sql,
  topicList,
]
