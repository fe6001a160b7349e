// Runs java/Phases.java, a steady producer that reports its latency phase by phase.

import { LineProgram } from '../../src/chaos/processes/line-program.ts'
import { compiledJava } from './compiled.ts'
import type { Latency } from './driver.ts'

export interface PhasedProducer {
  /** The latency of the records that were due while `act` ran. Fails if any record has failed. */
  during(act: () => Promise<unknown>): Promise<Latency>
  close(): Promise<void>
}

export async function startProducer(load: {
  readonly bootstrap: string
  readonly topic: string
  readonly rate: number
}): Promise<PhasedProducer> {
  const args = [load.bootstrap, load.topic, String(load.rate)]
  const failed = Promise.withResolvers<never>()
  let line = Promise.withResolvers<string>()
  const program = new LineProgram({
    name: 'the producer',
    command: ['java', '-Xmx512M', '-XX:TieredStopAtLevel=1', '-cp', await compiledJava(), 'Phases', ...args],
    onLine: (text) => line.resolve(text),
    onFailure: failed.reject,
  })
  const nextLine = (): Promise<string> => Promise.race([failed.promise, line.promise])
  const endPhase = (): Promise<string> => {
    line = Promise.withResolvers()
    program.tell('')
    return nextLine()
  }
  await nextLine()
  return {
    async during(act) {
      await act()
      return JSON.parse(await endPhase()) as Latency
    },
    close: () => program.close(),
  }
}
