// Tests Chronik on Kubernetes, with a real control plane. Machines, pods and clients run in network namespaces on this host.
//
//   npm run kubernetes                          every scenario
//   npm run kubernetes -- --scenario drain --repeat 20
//   npm run kubernetes -- --list
//   npm run kubernetes -- --shell               an interactive cluster with kubectl and helm; it ends with the shell
//
// Needs Linux, root, and micromamba with conda-forge. --scenario may be repeated. --directory keeps logs and disks there; otherwise
// they are kept only after a failure. The last line is `N passed, N failed`, and the exit code is 0 only without failures. If this
// host can't run every scenario, it prints the reason and exits with 77.

import path from 'node:path'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { reportNotRunnable } from '../../harness/not-runnable.ts'
import { installControlPlaneBinaries } from './plane/install.ts'
import { INTERRUPTED_EXIT_CODE, runInSandbox, sandboxDirectory } from './plane/namespaces.ts'
import { runScenarioInSandbox } from './inside.ts'
import type { Scenario } from './scenario.ts'
import { scenarios } from './scenarios.ts'
import { interactiveShellScenario } from './shell.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    scenario: { type: 'string', multiple: true },
    repeat: { type: 'string', default: '1' },
    list: { type: 'boolean', default: false },
    shell: { type: 'boolean', default: false },
    directory: { type: 'string' },
  },
})

async function main(): Promise<number> {
  if (options.list) {
    for (const { name, about } of scenarios) console.log(`${name.padEnd(20)} ${about}`)
    return 0
  }
  const wanted = options.shell
    ? [interactiveShellScenario.name]
    : (options.scenario ?? scenarios.map(({ name }) => name))
  const chosen = wanted.map(scenarioOf)
  const unknown = wanted.filter((_, index) => chosen[index] === undefined)
  if (unknown.length > 0) {
    console.error(`there is no scenario ${unknown.join(', ')}; --list says what there is`)
    return 2
  }
  const why = await installControlPlaneBinaries()
  if (why !== undefined) return reportNotRunnable(why)
  const counts = { passed: 0, failed: 0 }
  const skipped: string[] = []
  for (const scenario of chosen.filter((one) => one !== undefined)) {
    const lacking = await scenario.prepare?.()
    if (lacking !== undefined) {
      skipped.push(`${scenario.name}: ${lacking}`)
      console.log(`=== ${scenario.name}: skipped, ${lacking}`)
      continue
    }
    const outcome = await play(scenario)
    if (outcome === 'interrupted') return INTERRUPTED_EXIT_CODE
    counts[outcome]++
  }
  console.log(`${counts.passed} passed, ${counts.failed} failed`)
  if (counts.failed > 0) return 1
  if (skipped.length === 0) return 0
  return reportNotRunnable(`${skipped.length} of ${chosen.length} scenarios can't run, such as ${skipped[0]}`)
}

async function play(scenario: Scenario): Promise<'passed' | 'failed' | 'interrupted'> {
  const startedMs = Date.now()
  console.log(`=== ${scenario.name}: ${scenario.about}`)
  const { directory, repeat } = options
  const code = await runInSandbox({
    program: [import.meta.filename, '--scenario', scenario.name, '--repeat', repeat],
    directory: directory === undefined ? undefined : path.resolve(directory, scenario.name),
    interruptsGoInside: scenario === interactiveShellScenario,
  })
  if (code === INTERRUPTED_EXIT_CODE) return 'interrupted'
  const seconds = Math.round((Date.now() - startedMs) / 1000)
  console.log(`=== ${scenario.name}: ${code === 0 ? 'ok' : 'FAILED'}, ${seconds} s`)
  return code === 0 ? 'passed' : 'failed'
}

function scenarioOf(wanted: string | undefined): Scenario | undefined {
  return [...scenarios, interactiveShellScenario].find(({ name }) => name === wanted)
}

async function inside(): Promise<number> {
  const scenario = scenarioOf(options.scenario?.[0])
  if (scenario === undefined) throw new Error('a world is made for one scenario')
  return runScenarioInSandbox(scenario, Number(options.repeat))
}

// Exit explicitly, to end anything that a failed scenario left running.
process.exit(await (sandboxDirectory() === undefined ? main() : inside()))
