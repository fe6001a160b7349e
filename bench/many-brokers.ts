// Measures what one client pays for the number of brokers, when it uses all 256 partitions of a topic and then idles.
//   node bench/many-brokers.ts [--brokers 3,64,256] [--seconds 10]
// One node poses as all the brokers, so that hundreds of them fit on a small machine.

import { readdirSync, readlinkSync } from 'node:fs'
import path from 'node:path'
import { sleep } from '#commands/testbed/processes/process.ts'
import { Chronik } from '#node/server/chronik.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { javaClasses } from '../harness/install/compile.ts'
import { install, kafkaClassPath, pythonWithNewestClients } from '../harness/install/provide.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { killAll, Program } from '../harness/program.ts'
import { fanOut } from './many-brokers/fan-out.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: { brokers: { type: 'string', default: '3,64,256' }, seconds: { type: 'string', default: '10' } },
})

const DIRECTORY = path.join(import.meta.dirname, 'many-brokers')
const SETTLE_MS = 5_000

await install('python-newest')
await install('java')
const classPath = `${await javaClasses('many-brokers', DIRECTORY).build()}:${kafkaClassPath}`
const python = (...args: string[]): Program =>
  new Program(pythonWithNewestClients, [path.join(DIRECTORY, 'librdkafka.py'), ...args])
const clients = {
  librdkafka: python,
  Java: (...args: string[]): Program => new Program('java', ['-cp', classPath, 'WideClient', ...args]),
}

async function measure(client: Program): Promise<string[]> {
  await client.says(/^ready/m)
  await sleep(SETTLE_MS)
  const before = sampleProcess(client.pid)
  await sleep(1000 * Number(options.seconds))
  const { cpuSeconds, residentMegabytes } = sampleProcess(client.pid)
  const directory = `/proc/${client.pid}`
  const descriptors = readdirSync(`${directory}/fd`).map((name) => readlinkSync(`${directory}/fd/${name}`))
  const counts = [
    readdirSync(`${directory}/task`).length,
    descriptors.filter((target) => target.startsWith('socket:')).length,
    descriptors.length,
    Math.round(residentMegabytes),
  ]
  return [...counts.map(String), ((100 * (cpuSeconds - before.cpuSeconds)) / Number(options.seconds)).toFixed(1)]
}

const node = await Chronik.start({
  listeners: [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 0 }],
  config: { 'num.partitions': '256' },
})
console.log('| Client | Brokers | Threads | Sockets | Open files | Memory, MB | Idle, % of a core |')
try {
  for (const brokers of options.brokers.split(',')) {
    const { bootstrap, close } = await fanOut(node.listeners[0]!.port, Number(brokers))
    for (const [name, start] of Object.entries(clients)) {
      for (const role of ['producer', 'consumer']) {
        const client = start(role, bootstrap)
        console.log(`| ${[`${name} ${role}`, brokers, ...(await measure(client))].join(' | ')} |`)
        await client.kill()
      }
    }
    close()
  }
} finally {
  killAll()
  await node.stop()
}
