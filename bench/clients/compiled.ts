// The benchmark's own clients, in C on librdkafka, in Java and in Go: compiled when they are missing or their source has changed.

import { existsSync, mkdirSync, readdirSync, renameSync, statSync } from 'node:fs'
import path from 'node:path'
import { buildGoProgram, builtFrom, cacheDirectory, kafkaLibraries, provide } from '../../harness/install/provide.ts'
import { runOk } from '../../src/chaos/processes/process.ts'

/** The path of the program. */
export async function compiled(name: 'driver' | 'members'): Promise<string> {
  const why = await provide('librdkafka-dev')
  if (why !== undefined) throw new Error(why)
  const source = path.join(import.meta.dirname, name === 'driver' ? '../../harness/load/clients' : '.', `${name}.c`)
  const program = path.join(cacheDirectory, name)
  mkdirSync(cacheDirectory, { recursive: true })
  if (!existsSync(program) || statSync(program).mtimeMs < statSync(source).mtimeMs) {
    await runOk('cc', ['-O2', '-o', program, source, '-lrdkafka', '-lpthread'])
  }
  return program
}

function sourcesIn(folder: string): string[] {
  const directory = path.join(import.meta.dirname, folder)
  return readdirSync(directory)
    .sort()
    .map((name) => path.join(directory, name))
}

/** The class path of the Java clients. */
export async function compiledJava(): Promise<string> {
  const sources = sourcesIn('java')
  const classes = builtFrom('bench-classes', sources)
  const libraries = path.join(kafkaLibraries, '*')
  if (!existsSync(classes)) {
    const staging = `${classes}.${process.pid}`
    await runOk('javac', ['-cp', libraries, '-d', staging, ...sources])
    renameSync(staging, classes)
  }
  return [classes, libraries].join(path.delimiter)
}

/** The path of the program. */
export async function compiledGo(name: 'churn'): Promise<string> {
  const program = builtFrom(name, sourcesIn(name))
  const why = await buildGoProgram(path.join(import.meta.dirname, name), program)
  if (why !== undefined) throw new Error(why)
  return program
}
