// Tests controlled shutdown (`chronik.stop.wait.ms`) under an orchestrator that only polls `/readyz?in-sync`. Nodes are stopped one
// at a time, two at once, and all at once.

import { waitFor } from '../../../harness/wait.ts'
import { sleep } from '../../../src/chaos/processes/process.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import type { ProduceAttempt, LoadDriver } from '../../../src/chaos/clients/driver.ts'
import { nextAcknowledgement, type FailureTestBench } from '../bench.ts'
import type { Scenario } from '../scenario.ts'

const TIMEOUT_MS = 120_000
const BACK_MS_MAX = 60_000
/** Limits the controlled shutdown to less than the grace period after which the harness kills a stopping node. */
const WAIT = ['--set', 'chronik.stop.wait.ms=15000']
const DOWN_MS = 500

export const controlledShutdown: Scenario = {
  name: 'told-to-stop',
  what:
    'set chronik.stop.wait.ms, then send SIGTERM to each node in turn, to two nodes at once, ' +
    'and to all nodes; repeated as often as --repeat says',
  holds: 'no produce fails, although the only check between restarts is /readyz?in-sync',
  nodes: [3, 5, 7],
  async run(bench) {
    const { cluster, options } = bench
    for (const id of cluster.ids) cluster.configure(id, WAIT)
    await bench.open({ partitions: 6, replicationFactor: 3 })
    await Promise.all(cluster.ids.map((id) => inSync(bench, id)))
    const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
    await driver.send(30, driver.rate)
    const load = driver.start(driver.rate)
    for (let i = 0; i < options.repeat; i++) {
      const sinceMs = nowMs()
      for (const id of cluster.ids) await stopAndStart(bench, id, 'a node went')
      const [one = 1, two = 2] = cluster.ids.toSorted(() => Math.random() - 0.5)
      await Promise.all([one, two].map((id) => stopAndStart(bench, id, 'one of two went')))
      figureOfWaits(bench, driver, sinceMs)
      await bench.totalOutage(() => stopAll(bench, driver))
    }
    await load.stop()
    bench.requireAcknowledged('under load', driver.deliveries)
  },
}

async function stopAndStart(bench: FailureTestBench, id: number, what: string): Promise<void> {
  const { cluster, figures } = bench
  const toldMs = nowMs()
  await cluster.stop(id)
  figures.add(`${what} after`, nowMs() - toldMs)
  await sleep(DOWN_MS)
  const startedMs = nowMs()
  figures.add('a started node answers', await cluster.start(id))
  await inSync(bench, id)
  figures.add('a started node is in sync', nowMs() - startedMs)
}

/** Waits until the node is in sync, as an orchestrator's readiness probe sees it. */
async function inSync({ cluster }: FailureTestBench, id: number): Promise<void> {
  const url = `http://127.0.0.1:${cluster.httpPort(id)}/readyz?in-sync`
  await waitFor(`${url} says yes`, BACK_MS_MAX, async () => {
    // The request fails until the node listens.
    const answer = await fetch(url, { signal: AbortSignal.timeout(BACK_MS_MAX) }).catch(() => undefined)
    return answer?.status === 200
  })
}

function figureOfWaits({ figures }: FailureTestBench, { deliveries }: LoadDriver, sinceMs: number): void {
  const answeredMs = ({ sentMs, settledMs = nowMs() }: ProduceAttempt): number => settledMs - sentMs
  const waits = deliveries.filter(({ sentMs }) => sentMs >= sinceMs).map(answeredMs)
  figures.add('longest wait for an acknowledgement, not all stopped', Math.max(...waits))
}

async function stopAll(bench: FailureTestBench, driver: LoadDriver): Promise<void> {
  const { cluster, figures, partitions } = bench
  const toldMs = nowMs()
  await Promise.all(cluster.ids.map((id) => cluster.stop(id)))
  figures.add('all nodes went after', nowMs() - toldMs)
  await sleep(DOWN_MS)
  const startedMs = nowMs()
  const starting = cluster.ids.map((id) => cluster.start(id))
  const firstMs = await bench.probe(0, cluster.ids, BACK_MS_MAX)
  figures.add('first acknowledgement of a client started with the nodes', firstMs)
  await Promise.all(starting)
  const next = await Promise.all(
    partitions.map((partition) => nextAcknowledgement(driver, partition, startedMs, BACK_MS_MAX)),
  )
  figures.add('next acknowledgement on every partition', Math.max(...next) - startedMs)
  await Promise.all(cluster.ids.map((id) => inSync(bench, id)))
  figures.add('all nodes in sync', nowMs() - startedMs)
}
