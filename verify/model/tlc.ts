// Runs TLC, the TLA+ model checker, and parses its output: the number of distinct states, the violated property, and the counterexample.

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { cachePath } from '../../harness/paths.ts'
import { mavenJars, tryInstallJava, rejectionMessage } from '../../harness/install/provide.ts'
import { run } from '#commands/testbed/processes/process.ts'
import type { TlcCheck } from './model.ts'

const cache = cachePath('model')
const libraries = path.join(cache, 'tlc')
const jar = path.join(libraries, 'tlatools-1.1.0.jar')
const jarSha256 = 'fc0a7b69b35076b4aeef54228a62fce9ca035f81a19619f5ed3f023f78c803b3'

export interface TlcTask extends TlcCheck {
  readonly name: string
  readonly workers: 1 | 2
  readonly timeoutMs: number
}

export interface TlcResult {
  /** The number of distinct states, or of all visited states in a random search. */
  readonly states: number
  readonly ms: number
  /** The violated property and the behaviour; undefined when TLC found none. */
  readonly violation: { readonly property: string; readonly behaviour: readonly string[] } | undefined
}

/** Installs Java and the TLC jar if needed. Returns undefined on success, or else the reason for the failure. */
export async function installTlc(): Promise<string | undefined> {
  const noJava = await tryInstallJava()
  if (noJava !== undefined) return noJava
  if (!existsSync(jar)) {
    rmSync(libraries, { recursive: true, force: true })
    const why = await rejectionMessage(mavenJars(path.join(import.meta.dirname, 'pom.xml'), libraries))
    if (why !== undefined) return why
  }
  const found = createHash('sha256').update(readFileSync(jar)).digest('hex')
  return found === jarSha256 ? undefined : `${path.basename(jar)} is not the pinned one: ${found}`
}

/** Runs one task to completion. Rejects if TLC times out, or fails for any reason other than a violation. */
export async function runTlc(task: TlcTask): Promise<TlcResult> {
  const directory = path.join(cache, 'runs', `${task.name}.${process.pid}`)
  mkdirSync(path.join(directory, 'tmp'), { recursive: true })
  writeFileSync(path.join(directory, 'MC.tla'), task.module)
  writeFileSync(path.join(directory, 'MC.cfg'), task.configuration)
  // Single-worker searches are short, so they run faster without the JVM's optimizing compiler.
  const jvm =
    task.workers === 1 ? ['-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xmx1g'] : ['-XX:+UseParallelGC', '-Xmx4g']
  const mode =
    task.random === undefined
      ? []
      : ['-simulate', `num=${task.random.behaviours}`, '-depth', `${task.random.depth}`, '-seed', '1']
  try {
    const done = await run(
      'java',
      [
        ...jvm,
        `-Djava.io.tmpdir=${path.join(directory, 'tmp')}`,
        `-DTLA-Library=${task.library}`,
        '-cp',
        jar,
        'tlc2.TLC',
        '-nowarning',
        '-workers',
        `${task.workers}`,
        ...mode,
        '-metadir',
        path.join(directory, 'states'),
        '-config',
        'MC.cfg',
        'MC.tla',
      ],
      { timeoutMs: task.timeoutMs, cwd: directory },
    )
    return read(task, done.stdout.toString(), done.ms)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

function read(task: TlcTask, output: string, ms: number): TlcResult {
  const pattern = task.random === undefined ? /([\d,]+) distinct states found/g : /([\d,]+) states checked/g
  const counts = [...output.matchAll(pattern)].at(-1)?.[1] ?? '0'
  const states = Number(counts.replaceAll(',', ''))
  const property = /(?:Invariant|Action property) (\w+) is violated/.exec(output)?.[1]
  if (property !== undefined) {
    const behaviour = output
      .split(/^State \d+: .*$/m)
      .slice(1)
      .map((text) => text.split(/\n\n/)[0] ?? '')
    return { states, ms, violation: { property, behaviour } }
  }
  const finished =
    task.random === undefined
      ? /Model checking completed. No error has been found/.test(output)
      : /^Finished in /m.test(output) && states > 0 && !/^Error/m.test(output)
  if (finished) {
    return { states, ms, violation: undefined }
  }
  throw new Error(`TLC did not finish ${task.name}:\n${output.slice(-3000)}`)
}
