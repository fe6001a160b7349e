// Compiles test and benchmark clients in Go, Java and C into the cache.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { buildCachePath, createCacheEntryIfMissing } from './cache.ts'
import {
  goProxyOnly,
  install,
  KAFKA_POM,
  kafkaClassPath,
  aptInstallIfMissing,
  throwIfInstallFailed,
  runsSuccessfully,
} from './provide.ts'

export interface CompiledProgram {
  /** The program, or for Java the class path. It exists once `build` has resolved. */
  readonly path: string
  /** Installs the compiler and compiles, unless these sources are in the cache. Returns `path`. */
  readonly build: () => Promise<string>
}

const timeoutMs = 600_000

const filesIn = (directory: string): string[] =>
  readdirSync(directory)
    .sort()
    .map((name) => path.join(directory, name))

export function goProgram(name: string, module: string): CompiledProgram {
  const program = buildCachePath(name, filesIn(module))
  const compile = async (staging: string) => {
    throwIfInstallFailed(await aptInstallIfMissing(() => runsSuccessfully('go', ['version']), ['golang-go']))
    const env = await goProxyOnly()
    await runOrThrow('go', ['build', '-trimpath', '-o', staging, '.'], { cwd: module, env, timeoutMs })
  }
  return { path: program, build: () => createCacheEntryIfMissing(program, compile) }
}

/** Classes that use Kafka's jars, which need `install('java')`. With other `libraries`, `name` must change when they do. */
export function javaClasses(name: string, directory: string, libraries = kafkaClassPath): CompiledProgram {
  const sources = filesIn(directory).filter((file) => file.endsWith('.java'))
  const classes = buildCachePath(name, [...sources, KAFKA_POM])
  const options = ['-J-XX:TieredStopAtLevel=1', '-J-XX:+UseSerialGC', '-proc:none', '-cp', libraries]
  const compile = (staging: string) => runOrThrow('javac', [...options, '-d', staging, ...sources], { timeoutMs })
  const classPath = `${classes}:${libraries}`
  return { path: classPath, build: () => createCacheEntryIfMissing(classes, compile).then(() => classPath) }
}

/** Builds a C23 program that uses librdkafka, and returns its path. */
export async function buildC(source: string): Promise<string> {
  await install('librdkafka-dev')
  return createCacheEntryIfMissing(buildCachePath(path.basename(source, '.c'), [source]), (staging) =>
    runOrThrow('cc', ['-std=gnu23', '-O2', '-o', staging, source, '-lrdkafka', '-lpthread']),
  )
}

/** The open-loop load client. */
export const buildLoadDriver = (): Promise<string> => buildC(path.join(import.meta.dirname, '../load/clients/driver.c'))
