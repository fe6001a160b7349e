// The Kafka clients with which `chronik chaos` can generate load: how to start each, and what it guarantees. Each has a
// driver, a small producer program that lies in this folder and ships with the package.

import { existsSync } from 'node:fs'
import path from 'node:path'
import { packageRoot } from '#foundation/env/node/files/package-files.ts'
import { run } from '../processes/process.ts'

export interface LoadClientTraits {
  readonly acks: 'all' | 1
  readonly idempotent: boolean
  /** True if records for one partition are written in the order in which they were sent. */
  readonly ordered: boolean
  /** True if the client fails records, instead of retrying them, when a node dies before responding. */
  readonly givesUp: boolean
  /** True if the client fails its records as soon as it can reach no node. */
  readonly needsLiveNode: boolean
  /** A rate in records per second that the client sustains easily. */
  readonly rate: number
  /** The longest time that an undeliverable record takes to fail, given a delivery timeout of `timeoutMs`. */
  failsWithinMs(timeoutMs: number): number
  /** The command that starts the driver, without the load arguments. */
  command(): readonly [command: string, ...args: string[]]
}

export interface NamedLoadClient extends LoadClientTraits {
  readonly name: string
}

export type LoadClientName = 'chronik' | 'kcat' | 'librdkafka' | 'java'

export interface LoadClient extends LoadClientTraits {
  /**
   * Returns undefined if the client is installed, or else a message that says what is missing and how to install it.
   */
  missing(): Promise<string | undefined>
}

export const systemPython = '/usr/bin/python3'

const isBuilt = import.meta.filename.endsWith('.js')

/**
 * The path of a client program. Programs are in this folder in the source tree, and in `load/` in the built package
 * (see tools/build/bundle.mjs).
 */
export function loadClientProgramPath(file: string): string {
  return path.join(import.meta.dirname, isBuilt ? '../load' : '.', file)
}

export function nodeJsLoadDriverCommand(name: string): readonly [string, string] {
  return [process.execPath, loadClientProgramPath(`${name}.${isBuilt ? 'js' : 'ts'}`)]
}

/** The directory of Kafka's jars: under `KAFKA_HOME` if set, otherwise where the compatibility tests download them. */
function kafkaLibraries(): string {
  const home = process.env['KAFKA_HOME']
  if (home !== undefined && home !== '') return path.join(home, 'libs')
  return path.join(packageRoot(), '.cache/compat/kafka')
}

export const idempotentClientTraits = {
  acks: 'all',
  idempotent: true,
  ordered: true,
  givesUp: false,
  needsLiveNode: false,
  rate: 200,
  failsWithinMs: (timeoutMs: number) => timeoutMs,
} as const

export const loadClients: Readonly<Record<LoadClientName, LoadClient>> = {
  chronik: {
    ...idempotentClientTraits,
    command: () => nodeJsLoadDriverCommand('chronik'),
    missing: () => Promise.resolve(undefined),
  },
  // kcat does not preserve order, because each record is sent by a separate process with its own producer id.
  kcat: {
    ...idempotentClientTraits,
    ordered: false,
    needsLiveNode: true,
    rate: 10,
    command: () => nodeJsLoadDriverCommand('kcat'),
    missing: () =>
      unless(
        () => works('kcat', ['-V']),
        'kcat is not installed. On Debian and Ubuntu: apt install kcat; on a Mac: brew install kcat',
      ),
  },
  librdkafka: {
    ...idempotentClientTraits,
    command: () => [systemPython, loadClientProgramPath('librdkafka.py')],
    missing: () =>
      unless(
        () => works(systemPython, ['-c', 'import confluent_kafka']),
        'librdkafka requires the Python module confluent_kafka, which is not installed. ' +
          'On Debian and Ubuntu: apt install python3-confluent-kafka',
      ),
  },
  java: {
    ...idempotentClientTraits,
    command: () => [
      'java',
      '-Dorg.apache.logging.log4j.level=OFF',
      '-XX:+UseSerialGC',
      '-XX:TieredStopAtLevel=1',
      '-Xmx256m',
      '-cp',
      path.join(kafkaLibraries(), '*'),
      loadClientProgramPath('Load.java'),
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
    return false // the command is not installed
  }
}
