// Runs java/Phases.java, a steady producer that reports its latency phase by phase.

import type { Latency } from './driver.ts'
import { startJavaClient } from './java-client.ts'

export interface PhasedProducer {
  /** The latency of the records that were due while `act` ran. Fails if any record has failed. */
  during(act: () => Promise<unknown>): Promise<Latency>
  close(): Promise<unknown>
}

export async function startProducer(load: {
  readonly bootstrap: string
  readonly topic: string
  readonly rate: number
}): Promise<PhasedProducer> {
  const options = { jvmFlags: ['-XX:TieredStopAtLevel=1'], timeout: 0 }
  const client = await startJavaClient('Phases', [load.bootstrap, load.topic, load.rate], options)
  await client.lineStarting('')
  return {
    async during(act) {
      await act()
      client.program.write('\n')
      return JSON.parse(await client.lineStarting('')) as Latency
    },
    close: () => client.program.kill(),
  }
}
