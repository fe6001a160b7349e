// Runs the Debian package and the images under a real systemd and a real Docker, in an emulated machine without a network device.
//
//   npm run guest                                every scenario, in one guest
//   npm run guest -- --scenario upgrade          --scenario may be repeated
//   npm run guest -- --list
//
// Needs Debian on x86-64 and root; otherwise it prints the reason and exits with 77. A failed scenario prints the logs of the nodes.
// The last line is `N passed, N failed`.

import { mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { choiceOf, exitOnUsageError, parseProgramArguments } from '../../harness/command-line.ts'
import { reportNotRunnable, whyNoNamespaces } from '../../harness/not-runnable.ts'
import { whyReleasesMissing } from '../../harness/released/checkout.ts'
import { installDebianTool, installImageTools } from '../image/base.ts'
import { type Artifact, buildArtifact, buildSystem, cacheDirectory, isImage } from './artifacts.ts'
import { cluster, development } from './compose.ts'
import { Guest } from './guest.ts'
import { install, upgrade } from './package.ts'
import { powerCut } from './power-cut.ts'
import type { Scenario } from './scenario.ts'
import { bindMount, namedVolume } from './volumes.ts'

const SCENARIOS = [powerCut, install, upgrade, namedVolume, bindMount, development, cluster]

const LOGS = `journalctl --unit chronik --unit 'records-*' --lines 40 --output cat
  for name in $(docker ps --all --format '{{.Names}}'); do echo "--- $name"; docker logs --tail 30 "$name" 2>&1; done`

/** Removes whatever a scenario has left, except the images. */
const CLEAN_UP = `systemctl stop 'records-*'
  docker ps --all --quiet | xargs --no-run-if-empty docker rm --force
  docker volume prune --all --force
  docker network prune --force
  dpkg --purge chronik
  rm -rf /etc/chronik /etc/systemd/system/chronik.service.d /var/lib/chronik{,-node} /var/cache/chronik /srv/*`

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: { scenario: { type: 'string', multiple: true }, list: { type: 'boolean', default: false } },
})

async function main(): Promise<number> {
  if (options.list) {
    for (const { name, about } of SCENARIOS) console.log(`${name.padEnd(14)} ${about}`)
    return 0
  }
  const names = SCENARIOS.map(({ name }) => name)
  const wanted = exitOnUsageError(() => options.scenario?.map((name) => choiceOf('scenario', name, names)) ?? names)
  const chosen = SCENARIOS.filter(({ name }) => wanted.includes(name))
  const needs = [...new Set(chosen.flatMap((scenario) => scenario.needs))]
  const why =
    (process.arch === 'x64' ? whyNoNamespaces() : 'it needs an x86-64 machine') ??
    whyReleasesMissing() ??
    (await installImageTools()) ??
    (await installDebianTool('qemu-system-x86_64', 'qemu-system-x86'))
  if (why !== undefined) return reportNotRunnable(why)

  const system = await timed('building the system', buildSystem)
  /** What the guest has not been given yet. */
  const files = new Map<Artifact, string>()
  for (const need of needs) files.set(need, await timed(`building ${need}`, () => buildArtifact(need)))
  const directory = mkdtempSync(path.join(cacheDirectory, 'run-'))
  process.once('exit', () => rmSync(directory, { recursive: true }))
  const guest = Guest.boot(system, directory)
  try {
    await timed('booting', () => guest.run('systemctl is-system-running --wait'))
    let failed = 0
    for (const scenario of chosen) {
      for (const [artifact, file] of files) {
        if (!scenario.needs.includes(artifact)) continue
        files.delete(artifact)
        const inside = guest.give(file, artifact)
        if (isImage(artifact)) await timed(`loading ${artifact}`, () => guest.run(`docker load --input ${inside}`))
      }
      if (!(await play(scenario, guest))) failed++
    }
    console.log(`${chosen.length - failed} passed, ${failed} failed`)
    return failed === 0 ? 0 : 1
  } finally {
    await guest.stop()
  }
}

/** Returns whether the scenario has passed. */
async function play(scenario: Scenario, guest: Guest): Promise<boolean> {
  console.log(`=== ${scenario.name}: ${scenario.about}`)
  let hasPassed = true
  try {
    await timed(`=== ${scenario.name}: ok`, () => scenario.play(guest, (step) => console.log(`    ${step}`)))
  } catch (error) {
    hasPassed = false
    console.log(error)
    console.log((await guest.attempt(LOGS)).stdout)
    console.log(`=== ${scenario.name}: FAILED; repeat it with: npm run guest -- --scenario ${scenario.name}`)
  }
  await guest.run(CLEAN_UP)
  return hasPassed
}

async function timed<T>(what: string, action: () => Promise<T>): Promise<T> {
  const startedMs = Date.now()
  const result = await action()
  console.log(`${what}, ${Math.round((Date.now() - startedMs) / 1000)} s`)
  return result
}

// Without a handler, a signal would end this process and leave the emulator running.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(130))
process.exitCode = await main()
