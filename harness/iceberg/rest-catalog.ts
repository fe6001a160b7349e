// Apache Iceberg's own REST catalog server, as an external catalog. It keeps its tables in memory, and their files in a directory.

import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { buildCachePath, createCacheEntryIfMissing } from '../install/cache.ts'
import { jarsOf } from '../install/java-libraries.ts'
import { throwIfInstallFailed, tryInstallJava } from '../install/provide.ts'
import { Program } from '../program.ts'

const SOURCE = path.join(import.meta.dirname, 'LoopbackCatalog.java')
const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512m', '--enable-native-access=ALL-UNNAMED']

/** Resolves when the server listens at `http://127.0.0.1:PORT`. The caller stops it. */
export async function startRestCatalog(options: { port: number; warehouse: string }): Promise<Program> {
  throwIfInstallFailed(await tryInstallJava())
  const jars = path.join(await jarsOf('iceberg-catalog'), '*')
  const classes = await createCacheEntryIfMissing(buildCachePath('iceberg-catalog', [SOURCE]), (staging) =>
    runOrThrow('javac', ['-proc:none', '-cp', jars, '-d', staging, SOURCE], { timeoutMs: 300_000 }),
  )
  const server = new Program('java', [
    ...JVM_FLAGS,
    '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn',
    '-cp',
    `${classes}:${jars}`,
    'org.apache.iceberg.rest.LoopbackCatalog',
    String(options.port),
    options.warehouse,
  ])
  return server.says(/the catalog is listening/)
}
