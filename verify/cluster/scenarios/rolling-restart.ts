// A rolling restart under load, with the commands of docs/operations/production.md. No client may see an error.

import { nowMs } from '../../../src/chaos/clients/load.ts'
import { restart } from '../restarting.ts'
import type { Scenario } from '../scenario.ts'

const TIMEOUT_MS = 60_000

export const rollingRestart: Scenario = {
  name: 'rolling-restart',
  what:
    'the documented rolling restart under load: for each node, drain, stop, start, wait and ' +
    'undo the drain; repeated as often as --repeat says',
  holds: 'no produce fails',
  nodes: [3, 5, 7],
  async run(bench) {
    const { figures } = bench
    await bench.open({ partitions: 6, replicationFactor: 3 })
    const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
    await driver.send(30, driver.rate)
    const load = driver.start(driver.rate)
    for (let i = 0; i < bench.options.repeat; i++) {
      for (const id of bench.cluster.ids) {
        const startedMs = nowMs()
        await restart(bench.cluster, id)
        figures.add('a node restarted as documented', nowMs() - startedMs)
      }
    }
    await load.stop()
    bench.requireAcknowledged('under load', driver.deliveries)
    const waits = driver.deliveries.map(({ sentMs, settledMs = Infinity }) => settledMs - sentMs)
    figures.add('longest wait for an acknowledgement', Math.max(...waits))
  },
}
