// Brings what the suites need onto this machine: Debian packages, Apache Kafka's jars through Maven, and the compiled Java
// client. What is there already is left alone. Each step that can't be done says so in one line and leaves its suites out.

import { createHash } from 'node:crypto'
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { run } from '../../src/chaos/processes/process.ts'
import { installFromConda } from './conda.ts'

const here = path.resolve(import.meta.dirname, '../../test/compat')
export const cacheDirectory = path.resolve(here, '../../.cache/compat')
export const kafkaLibraries = path.join(cacheDirectory, 'kafka')
const systemPython = '/usr/bin/python3'
const newestDirectory = path.join(cacheDirectory, 'python-newest')
/** A Python with the newest kafka-python, and the newest confluent_kafka, which brings the newest librdkafka. */
export const newestPython = path.join(newestDirectory, 'bin/python3')
export const seaweedfs = path.join(cacheDirectory, 'seaweedfs-4.18/bin/weed')
export const rclone = path.join(cacheDirectory, 'rclone-1.73.3/bin/rclone')

/** What a suite may need. */
export type Need =
  | 'kcat'
  | 'confluent'
  | 'python-newest'
  | 'kafka-python'
  | 'java'
  | 'go'
  | 'librdkafka-dev'
  | 'prometheus'
  | 'chromium'
  | 's3-server'
  | 'seaweedfs'
  | 'rclone'
  | 'networks'

/** Returns undefined when the need is met, else why it can't be. */
export async function provide(need: Need): Promise<string | undefined> {
  switch (need) {
    case 'kcat':
      return orInstall(() => works('kcat', ['-V']), ['kcat'])
    case 'confluent':
      return orInstall(() => works(systemPython, ['-c', 'import confluent_kafka']), ['python3-confluent-kafka'])
    case 'python-newest':
      return provideNewestPython()
    case 'kafka-python':
      return orInstall(
        () => works(systemPython, ['-c', 'import kafka, snappy, lz4.frame, zstandard']),
        ['python3-kafka', 'python3-snappy', 'python3-lz4', 'python3-zstandard'],
      )
    case 'librdkafka-dev':
      return orInstall(
        async () => existsSync('/usr/include/librdkafka/rdkafka.h') && (await works('cc', ['--version'])),
        ['librdkafka-dev', 'gcc', 'libc6-dev'],
      )
    case 'prometheus':
      return orInstall(
        async () => (await works('prometheus', ['--version'])) && (await works('promtool', ['--version'])),
        ['prometheus'],
      )
    case 'chromium':
      return orInstall(() => works('chromium', ['--version']), ['chromium'])
    case 'networks':
      return orInstall(
        async () => (await works('ip', ['-V'])) && (await works('nft', ['--version'])),
        ['nftables', 'iproute2'],
      )
    case 'java':
      return (await provideJava()) ?? (await provideKafka()) ?? (await compileClient())
    case 'go':
      return buildGoProgram('clients/go', goClients())
    case 's3-server':
      return buildGoProgram('s3-server', s3Server())
    case 'seaweedfs':
      return installFromConda(path.resolve(seaweedfs, '../..'), ['seaweedfs=4.18'])
    case 'rclone':
      return installFromConda(path.resolve(rclone, '../..'), ['rclone=1.73.3'])
  }
}

/** Whether a program is there and ends well. */
export async function works(command: string, args: readonly string[]): Promise<boolean> {
  try {
    return (await run(command, args, { timeoutMs: 30_000 })).code === 0
  } catch {
    return false // not installed: the caller installs it
  }
}

/** Where something is missing, these packages of Debian's bring it. Says why it can't be had. */
export async function orInstall(
  there: () => Promise<boolean>,
  packages: readonly string[],
): Promise<string | undefined> {
  if (await there()) return undefined
  // Another installation may hold dpkg's lock.
  const patient = ['-o', 'DPkg::Lock::Timeout=120']
  const install = [...patient, 'install', '-y', '--no-install-recommends', ...packages]
  const asRoot = process.getuid?.() === 0
  const apt = (args: readonly string[]) =>
    asRoot ? run('apt-get', args, aptOptions) : run('sudo', ['-n', 'apt-get', ...args], aptOptions)
  let complaint = ''
  try {
    if ((await apt(install)).code !== 0) {
      await apt(['update'])
      const { stderr } = await apt(install)
      complaint = /^E: (.*)/m.exec(stderr)?.[1] ?? ''
    }
  } catch (error) {
    return `no ${packages[0]}: ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`
  }
  if (await there()) return undefined
  return `no ${packages[0]}: apt-get could not install it${complaint && `: ${complaint}`}`
}

/** From PyPI, into an environment of its own. */
async function provideNewestPython(): Promise<string | undefined> {
  const there = () => works(newestPython, ['-c', 'import confluent_kafka, kafka'])
  if (await there()) return undefined
  const noVenv = await orInstall(() => works(systemPython, ['-c', 'import ensurepip, venv']), ['python3-venv'])
  if (noVenv !== undefined) return noVenv
  rmSync(newestDirectory, { recursive: true, force: true })
  await run(systemPython, ['-m', 'venv', newestDirectory])
  const install = ['-m', 'pip', 'install', '--quiet', 'confluent-kafka', 'kafka-python']
  await run(newestPython, install, { timeoutMs: 240_000 })
  return (await there()) ? undefined : 'no newest Python clients: pip could not install them'
}

const aptOptions = { timeoutMs: 240_000, env: { DEBIAN_FRONTEND: 'noninteractive' } }

/** A Java development kit (17 is what is installed where there is none) and Maven. */
export async function provideJava(): Promise<string | undefined> {
  return orInstall(
    async () => (await works('javac', ['-version'])) && (await works('mvn', ['-v'])),
    ['openjdk-17-jdk-headless', 'maven'],
  )
}

/** Kafka's jars, complete or not at all: they are copied beside and then renamed. */
async function provideKafka(): Promise<string | undefined> {
  const pom = path.join(import.meta.dirname, 'pom.xml')
  const version = /<kafka.version>(.*)<\/kafka.version>/.exec(readFileSync(pom, 'utf8'))?.[1] ?? ''
  const have = existsSync(kafkaLibraries) ? readdirSync(kafkaLibraries) : []
  if (have.includes(`kafka_2.13-${version}.jar`)) return undefined
  return mavenJars(pom, kafkaLibraries, 'Kafka')
}

/** The jars that a pom names, in this directory, whose former content goes. Says why where they can't be had. */
export async function mavenJars(
  pom: string,
  directory: string,
  what: string,
  options: readonly string[] = [],
): Promise<string | undefined> {
  const staging = `${directory}.${process.pid}`
  mkdirSync(staging, { recursive: true })
  copyFileSync(pom, path.join(staging, 'pom.xml'))
  const copy = ['-B', '-q', '-f', path.join(staging, 'pom.xml'), 'dependency:copy-dependencies']
  const done = await run('mvn', [...options, ...copy, '-DincludeScope=runtime', `-DoutputDirectory=${staging}`], {
    timeoutMs: 300_000,
  })
  if (done.code !== 0) {
    rmSync(staging, { recursive: true, force: true })
    return `no ${what} jars: Maven ended with ${done.code}`
  }
  rmSync(directory, { recursive: true, force: true })
  renameSync(staging, directory)
  return undefined
}

/** The directory of the compiled Java client; its name follows its sources and Kafka's version. */
export function javaClasses(): string {
  return builtFrom('classes', [...javaSources(), path.join(import.meta.dirname, 'pom.xml')])
}

/** The program of the Go clients; its name follows its sources and their versions. */
export function goClients(): string {
  return builtFrom('go', filesIn('go'))
}

export function builtFrom(what: string, sources: readonly string[]): string {
  const hash = createHash('sha256')
  for (const source of sources) hash.update(readFileSync(source))
  return path.join(cacheDirectory, `${what}-${hash.digest('hex').slice(0, 12)}`)
}

/** A real S3 server, as a program. */
export function s3Server(): string {
  return builtFrom('s3-server', filesIn('../s3-server'))
}

const javaSources = (): string[] => filesIn('java').filter((name) => name.endsWith('.java'))

function filesIn(folder: string): string[] {
  const directory = path.join(here, 'clients', folder)
  return readdirSync(directory)
    .sort()
    .map((name) => path.join(directory, name))
}

/** `sources` is a folder with a Go module, relative to this file or absolute. */
export async function buildGoProgram(sources: string, program: string): Promise<string | undefined> {
  if (existsSync(program)) return undefined
  const noGo = await orInstall(() => works('go', ['version']), ['golang-go'])
  if (noGo !== undefined) return noGo
  const staging = `${program}.${process.pid}`
  const build = ['build', '-trimpath', '-o', staging, '.']
  const done = await run('go', build, { cwd: path.resolve(here, sources), timeoutMs: 600_000 })
  if (done.code !== 0) return `${sources} could not be built:\n${done.stderr}`
  renameSync(staging, program)
  return undefined
}

async function compileClient(): Promise<string | undefined> {
  const classes = javaClasses()
  if (existsSync(classes)) return undefined
  const staging = `${classes}.${process.pid}`
  const options = ['-J-XX:TieredStopAtLevel=1', '-J-XX:+UseSerialGC', '-proc:none', '-d', staging]
  const args = [...options, '-cp', path.join(kafkaLibraries, '*'), ...javaSources()]
  const done = await run('javac', args, { timeoutMs: 300_000 })
  if (done.code !== 0) return `the Java client does not compile:\n${done.stderr}`
  renameSync(staging, classes)
  return undefined
}
