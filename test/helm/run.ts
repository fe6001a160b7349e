// Tests the Helm chart with Helm 4 and Helm 3 against a real Kubernetes API server in isolated namespaces (test/kubernetes/plane):
// how it renders many sets of values, which it rejects, and what an installed release preserves.
//
//   node test/helm/run.ts [--only PATTERN] [--share I/N]
//
// --share runs every Nth test, from the Ith on. The tests of one release's life cycle count as one.
//
// Needs Linux, root, micromamba with conda-forge, and Go's module proxy. The last line is `N passed, N failed`; the exit code is 0
// only without failures. If a requirement is missing, it prints the reason and exits with 77.

import { exitOnUsageError, parseProgramArguments } from '../../harness/command-line.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { parseShare, testsOfShare } from '../../harness/share.ts'
import { installControlPlaneBinaries } from '../kubernetes/plane/install.ts'
import {
  sandboxShutdownSignal,
  INTERRUPTED_EXIT_CODE,
  runInSandbox,
  sandboxDirectory,
} from '../kubernetes/plane/namespaces.ts'
import { startKubeTestCluster } from '../kubernetes/plane/start.ts'
import { reportNotRunnable } from '../../harness/not-runnable.ts'
import { HelmTestHarness } from './charts.ts'
import { lifecycleTests } from './lifecycle.ts'
import { renderingTests } from './renderings.ts'
import { scalingTests } from './scaling.ts'
import { installTools } from './tools.ts'
import { upgradeTests } from './upgrades.ts'
import { voterTests } from './voters.ts'

export interface ChartTest {
  readonly name: string
  readonly run: () => Promise<void>
}

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: { only: { type: 'string', default: '' }, share: { type: 'string', default: '1/1' } },
})
const share = exitOnUsageError(() => parseShare(options.share))

async function main(): Promise<number> {
  const why = whyReleasesMissing() ?? (await installControlPlaneBinaries()) ?? (await installTools())
  if (why !== undefined) return reportNotRunnable(why)
  return runInSandbox({ program: [import.meta.filename, '--only', options.only, '--share', options.share] })
}

async function inside(): Promise<number> {
  sandboxShutdownSignal().addEventListener('abort', () => process.exit(INTERRUPTED_EXIT_CODE))
  const plane = await startKubeTestCluster({ zones: ['zone-a'] })
  const charts = new HelmTestHarness(plane)
  await charts.addTypes()
  const counts = { passed: 0, failed: 0 }
  const independent = [
    ...renderingTests(charts),
    ...scalingTests(charts),
    ...upgradeTests(charts),
    ...voterTests(charts),
  ]
  const sequences = [...independent.map((test) => [test]), ...lifecycleTests(charts)]
  for (const { name, run } of testsOfShare(sequences, share).flat()) {
    if (!new RegExp(options.only, 'i').test(name)) continue
    try {
      await run()
      counts.passed++
      console.log(`ok      ${name}`)
    } catch (error) {
      counts.failed++
      console.log(`FAILED  ${name}\n${error instanceof Error ? error.stack : String(error)}`)
    }
  }
  await plane.stop()
  console.log(`${counts.passed} passed, ${counts.failed} failed`)
  return counts.failed === 0 && counts.passed > 0 ? 0 : 1
}

process.exit(await (sandboxDirectory() === undefined ? main() : inside()))
