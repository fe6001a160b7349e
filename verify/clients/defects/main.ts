// Reproduces each client defect that docs/reference/compatibility.md lists, on three nodes of Apache Kafka and of Chronik, without and
// with its remedy. Fails unless both systems give the listed outcome. If a new version of a client passes, remove its row.
//
//   --system NAME   only kafka, or only chronik
//   --defect NAME   only this defect; may be repeated

import { mkdtempSync, rmSync } from 'node:fs'
import { constants, tmpdir } from 'node:os'
import path from 'node:path'
import { choiceOf, exitOnUsageError, parseProgramArguments } from '../../../harness/command-line.ts'
import type { ClientDefectName } from '../../../harness/docs/client-defects.ts'
import { install } from '../../../harness/install/provide.ts'
import { reservePortRange } from '#commands/testbed/processes/port-range.ts'
import * as kafkaPython from './kafka-python.ts'
import * as kafkajs from './kafkajs.ts'
import * as librdkafka from './librdkafka.ts'
import * as platformatic from './platformatic.ts'
import { type Reproduction, Site, SYSTEMS } from './site.ts'

const REPRODUCTIONS: Readonly<Record<ClientDefectName, Reproduction>> = {
  ...librdkafka,
  ...kafkajs,
  ...platformatic,
  ...kafkaPython,
}
const NAMES = Object.keys(REPRODUCTIONS) as ClientDefectName[]

const { values } = parseProgramArguments(import.meta.filename, {
  options: { system: { type: 'string', multiple: true }, defect: { type: 'string', multiple: true } },
})
const systems = exitOnUsageError(() => values.system?.map((one) => choiceOf('system', one, SYSTEMS)) ?? SYSTEMS)
const names = exitOnUsageError(() => values.defect?.map((one) => choiceOf('defect', one, NAMES)) ?? NAMES)
process.removeAllListeners('warning') // kafkajs occasionally sets a negative timeout, which makes Node warn
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => process.exit(128 + constants.signals[signal]))
}
for (const need of ['java', 'python-newest'] as const) await install(need)

const directory = mkdtempSync(path.join(tmpdir(), 'chronik-client-defects-'))
console.log(`the nodes' data and logs are in ${directory}`)
let unexpected = 0
for (const system of systems) {
  const ports = await reservePortRange(undefined)
  const site = new Site(system, path.join(directory, system), ports.first)
  try {
    await site.open()
    for (const name of names) {
      const { outcome, outcomeOnChronik = outcome, outcomeWithRemedy } = REPRODUCTIONS[name]
      const outcomeWithoutRemedy = system === 'chronik' ? outcomeOnChronik : outcome
      for (const withRemedy of [false, true]) {
        const expected = withRemedy ? outcomeWithRemedy : outcomeWithoutRemedy
        const actual = await REPRODUCTIONS[name].run(site, withRemedy)
        console.log(`${system.padEnd(8)}${name}${withRemedy ? ' with its remedy' : ''}: ${actual}`)
        if (actual === expected) continue
        console.log(`        FAILED, expected: ${expected}`)
        unexpected++
      }
    }
  } finally {
    await site.close()
    await ports.release()
  }
}
if (unexpected === 0) rmSync(directory, { recursive: true })
console.log(`${unexpected} unexpected outcomes`)
process.exit(unexpected === 0 ? 0 : 1)
