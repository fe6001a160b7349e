// The clients that can drive load anywhere: how each is started, and what may be expected of it. Their programs lie beside, and the
// package brings them along.

import { existsSync } from 'node:fs'
import path from 'node:path'
import { packageRoot } from '../../env/node/package-files.ts'
import { run } from '../processes/process.ts'

export interface ClientKind {
  readonly acks: 'all' | 1
  readonly idempotent: boolean
  /** Its records of one partition are written in the order in which they were given. */
  readonly ordered: boolean
  /** It does not try again what a dying node did not answer, so that such records fail. */
  readonly givesUp: boolean
  /** Records a second that it manages easily. */
  readonly rate: number
  /** What it can't deliver fails after so long at most, when told to give up after `timeoutMs`. */
  failsWithinMs(timeoutMs: number): number
  /** Without the arguments of the load. */
  command(): readonly [command: string, ...args: string[]]
}

export type LoadClientName = 'chronik' | 'kcat' | 'librdkafka' | 'java'

export interface LoadClient extends ClientKind {
  /** Undefined when it is there, else what is missing and how to get it. */
  missing(): Promise<string | undefined>
}

export const systemPython = '/usr/bin/python3'

const isBuilt = import.meta.filename.endsWith('.js')

/** One of the programs that lie beside this file; those of the package lie in a folder of their own (tools/build/bundle.mjs). */
export function clientProgram(file: string): string {
  return path.join(import.meta.dirname, isBuilt ? '../load' : '.', file)
}

/** One that runs in Node. */
export function nodeProgram(name: string): readonly [string, string] {
  return [process.execPath, clientProgram(`${name}.${isBuilt ? 'js' : 'ts'}`)]
}

/** Kafka's jars: those of an installation, else those that the compatibility tests fetched. */
function kafkaLibraries(): string {
  const home = process.env['KAFKA_HOME']
  if (home !== undefined && home !== '') return path.join(home, 'libs')
  return path.join(packageRoot(), '.cache/compat/kafka')
}

export const idempotentClient = {
  acks: 'all',
  idempotent: true,
  ordered: true,
  givesUp: false,
  rate: 200,
  failsWithinMs: (timeoutMs: number) => timeoutMs,
} as const

export const loadClients: Readonly<Record<LoadClientName, LoadClient>> = {
  chronik: { ...idempotentClient, command: () => nodeProgram('chronik'), missing: () => Promise.resolve(undefined) },
  // Each record has a process, and so a producer id, of its own.
  kcat: {
    ...idempotentClient,
    ordered: false,
    rate: 10,
    command: () => nodeProgram('kcat'),
    missing: () =>
      unless(
        () => works('kcat', ['-V']),
        'kcat is not installed. On Debian and Ubuntu: apt install kcat; on a Mac: brew install kcat',
      ),
  },
  librdkafka: {
    ...idempotentClient,
    command: () => [systemPython, clientProgram('librdkafka.py')],
    missing: () =>
      unless(
        () => works(systemPython, ['-c', 'import confluent_kafka']),
        'librdkafka requires the Python module confluent_kafka, which is not installed. ' +
          'On Debian and Ubuntu: apt install python3-confluent-kafka',
      ),
  },
  java: {
    ...idempotentClient,
    command: () => [
      'java',
      '-Dorg.apache.logging.log4j.level=OFF',
      '-XX:+UseSerialGC',
      '-XX:TieredStopAtLevel=1',
      '-Xmx256m',
      '-cp',
      path.join(kafkaLibraries(), '*'),
      clientProgram('Load.java'),
    ],
    missing: () =>
      unless(
        async () => existsSync(kafkaLibraries()) && (await works('java', ['-version'])),
        'the Java client needs Java 17 or newer and the jars of Apache Kafka. ' +
          'Unpack a Kafka download and set KAFKA_HOME to its directory',
      ),
  },
}

export const loadClientNames = Object.keys(loadClients) as readonly LoadClientName[]

async function unless(there: () => Promise<boolean>, text: string): Promise<string | undefined> {
  return (await there()) ? undefined : text
}

async function works(command: string, args: readonly string[]): Promise<boolean> {
  try {
    return (await run(command, args, { timeoutMs: 30_000 })).code === 0
  } catch {
    return false // not installed, which is what was asked
  }
}
