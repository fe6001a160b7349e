// Compiles and starts Transfers.java, an exactly-once Kafka Streams application, and draws its input. The loaded upgrade runs it too.

import { mkdtempSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { javaClasses } from '../../harness/install/compile.ts'
import { jarsOf } from '../../harness/install/java-libraries.ts'
import { throwIfInstallFailed, tryInstallJava } from '../../harness/install/provide.ts'
import type { StreamsProtocol } from '../../harness/kafka/streams-protocols.ts'
import { ROOT } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'

const ACCOUNTS = 20
const JVM_FLAGS = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-Xms32m',
  '-Xmx512m',
  `-Dlog4j2.configurationFile=${path.join(ROOT, 'test/compat/ecosystem/log4j2.properties')}`,
]

export interface ApplicationOptions {
  /** Gets a new subdirectory with the instance's state and temporary files. */
  readonly directory: string
  readonly bootstrap: string
  readonly protocol: StreamsProtocol
  /** More lines of its properties file. */
  readonly properties?: readonly string[]
  readonly logFile?: string
}

/** Returns a function that starts the application with an empty state directory. */
export async function compileApplication(): Promise<(options: ApplicationOptions) => Program> {
  throwIfInstallFailed(await tryInstallJava())
  const jars = await jarsOf('streams')
  const classes = javaClasses(`transfers-${path.basename(jars)}`, import.meta.dirname, path.join(jars, '*'))
  const classPath = await classes.build()
  return ({ directory, bootstrap, protocol, properties = [], ...output }) => {
    const home = mkdtempSync(path.join(directory, 'streams-'))
    const file = path.join(home, 'streams.properties')
    const own = [`bootstrap.servers=${bootstrap}`, `state.dir=${home}`, `group.protocol=${protocol}`]
    writeFileSync(file, [...properties, ...own].join('\n'))
    return new Program('java', [...JVM_FLAGS, `-Djava.io.tmpdir=${home}`, '-cp', classPath, 'Transfers', file], output)
  }
}

/** Returns a value for the topic `transfers`. */
export function drawTransfer(id: string, random: Prng): string {
  return `${id} a${random.below(ACCOUNTS)} a${random.below(ACCOUNTS)} ${1 + random.below(1000)}`
}
