// Runs a scenario inside the test sandbox's namespaces.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { sandboxShutdownSignal, INTERRUPTED_EXIT_CODE } from './plane/namespaces.ts'
import type { KubeTestCluster } from './plane/plane.ts'
import { startKubeTestCluster } from './plane/start.ts'
import type { Scenario } from './scenario.ts'

/** Runs the scenario and returns the exit code. */
export async function runScenarioInSandbox(scenario: Scenario, repeat: number): Promise<number> {
  const end = sandboxShutdownSignal()
  end.addEventListener('abort', () => process.exit(INTERRUPTED_EXIT_CODE)) // the kernel then kills all other processes
  const startedMs = Date.now()
  const say = (line: string): void =>
    console.log(`${((Date.now() - startedMs) / 1000).toFixed(1).padStart(7)} s  ${line}`)
  let plane: KubeTestCluster | undefined
  try {
    plane = await startKubeTestCluster(scenario.plane)
    say('the control plane answers')
    await scenario.run({ plane, repeat, say })
    await plane.stop()
    return 0
  } catch (error) {
    say(`FAILED: ${error instanceof Error ? error.stack : String(error)}`)
    if (plane !== undefined) await keepObjects(plane)
    return 1
  }
}

/** Saves the cluster's objects after a failure, because the cluster is gone afterwards. */
async function keepObjects(plane: KubeTestCluster): Promise<void> {
  const kinds = 'nodes,pods,pvc,pv,services,endpointslices,events'
  const text = await plane.kubectl(['get', kinds, '-A', '-o', 'wide']).catch(String)
  writeFileSync(path.join(plane.directory, 'objects.txt'), text)
}
