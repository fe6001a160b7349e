// Installs missing third-party programs: packages from Debian, PyPI and conda-forge, and jars through Maven. Most functions return
// the reason why a program can't be installed, or undefined on success, so that a runner can skip the suites that need it.

import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import path from 'node:path'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { cacheDirectory, createCacheEntryIfMissing, fillCacheDirectory } from './cache.ts'
import { createPythonEnvironment } from './python.ts'

export const KAFKA_POM = path.join(import.meta.dirname, 'pom.xml')
export const kafkaLibraries = path.join(cacheDirectory, 'kafka')
export const kafkaClassPath = path.join(kafkaLibraries, '*')
const systemPython = '/usr/bin/python3'
const newestDirectory = path.join(cacheDirectory, 'python-newest')
/** A Python with the newest kafka-python, and the newest confluent_kafka, which brings the newest librdkafka. */
export const pythonWithNewestClients = path.join(newestDirectory, 'bin/python3')
export const seaweedfs = path.join(cacheDirectory, 'seaweedfs-4.18/bin/weed')
export const rclone = path.join(cacheDirectory, 'rclone-1.73.3/bin/rclone')
export const NGINX = '/usr/sbin/nginx'

export type ToolDependency =
  | 'kcat'
  | 'confluent'
  | 'python-newest'
  | 'kafka-python'
  | 'java'
  | 'librdkafka-dev'
  | 'prometheus'
  | 'chromium'
  | 'nginx'
  | 'redis'
  | 'seaweedfs'
  | 'rclone'
  | 'networks'

/** Installs a dependency if it is missing. Returns undefined on success, or the reason for the failure. */
export async function tryInstall(need: ToolDependency): Promise<string | undefined> {
  switch (need) {
    case 'kcat':
      return aptInstallIfMissing(() => runsSuccessfully('kcat', ['-V']), ['kcat'])
    case 'confluent':
      return aptInstallIfMissing(
        () => runsSuccessfully(systemPython, ['-c', 'import confluent_kafka']),
        ['python3-confluent-kafka'],
      )
    case 'python-newest':
      return provideNewestPython()
    case 'kafka-python':
      return aptInstallIfMissing(
        () => runsSuccessfully(systemPython, ['-c', 'import kafka, snappy, lz4.frame, zstandard']),
        ['python3-kafka', 'python3-snappy', 'python3-lz4', 'python3-zstandard'],
      )
    case 'librdkafka-dev':
      return aptInstallIfMissing(
        async () => existsSync('/usr/include/librdkafka/rdkafka.h') && (await runsSuccessfully('cc', ['--version'])),
        ['librdkafka-dev', 'gcc', 'libc6-dev'],
      )
    case 'prometheus':
      return aptInstallIfMissing(
        async () =>
          (await runsSuccessfully('prometheus', ['--version'])) && (await runsSuccessfully('promtool', ['--version'])),
        ['prometheus'],
      )
    case 'chromium':
      return aptInstallIfMissing(() => runsSuccessfully('chromium', ['--version']), ['chromium'])
    case 'nginx':
      return aptInstallIfMissing(() => runsSuccessfully(NGINX, ['-v']), ['nginx'])
    case 'redis':
      return aptInstallIfMissing(() => runsSuccessfully('redis-server', ['--version']), ['redis-server'])
    case 'networks':
      return aptInstallIfMissing(
        async () => (await runsSuccessfully('ip', ['-V'])) && (await runsSuccessfully('nft', ['--version'])),
        ['nftables', 'iproute2'],
      )
    case 'java':
      return (await tryInstallJava()) ?? provideKafka()
    case 'seaweedfs':
      return installFromConda(path.resolve(seaweedfs, '../..'), ['seaweedfs=4.18'])
    case 'rclone':
      return installFromConda(path.resolve(rclone, '../..'), ['rclone=1.73.3'])
  }
}

/** Like `tryInstall`, but throws on failure. */
export async function install(need: ToolDependency): Promise<void> {
  throwIfInstallFailed(await tryInstall(need))
}

export function throwIfInstallFailed(whyMissing: string | undefined): void {
  if (whyMissing !== undefined) throw new Error(whyMissing)
}

/** Resolves with the error text if `installing` rejects, and with undefined otherwise. */
export const rejectionMessage = (installing: Promise<unknown>): Promise<string | undefined> =>
  installing.then(() => undefined, String)

/** Whether the program exists and exits with 0. */
export async function runsSuccessfully(command: string, args: readonly string[]): Promise<boolean> {
  try {
    return (await run(command, args, { timeoutMs: 240_000 })).code === 0
  } catch {
    return false // not installed: the caller installs it
  }
}

/** Installs these Debian packages unless `there` returns true. Returns the reason for a failure, or undefined. */
export async function aptInstallIfMissing(
  there: () => Promise<boolean>,
  packages: readonly string[],
  { runsScriptsOffline = false } = {},
): Promise<string | undefined> {
  if (await there()) return undefined
  // Make apt wait for dpkg's lock, which a concurrent installation may hold.
  const patient = ['-o', 'DPkg::Lock::Timeout=120']
  const install = [...patient, 'install', '-y', '--no-install-recommends', ...packages]
  const asRoot = process.getuid?.() === 0
  const sudo = (command: string, args: readonly string[]) =>
    asRoot ? run(command, args, aptOptions) : run('sudo', ['-n', command, ...args], aptOptions)
  const attempt = async () => {
    if (!runsScriptsOffline) return sudo('apt-get', install)
    const download = await sudo('apt-get', [...install, '--download-only'])
    return download.code === 0 ? sudo('unshare', ['--net', 'apt-get', ...install]) : download
  }
  let complaint = ''
  try {
    if ((await attempt()).code !== 0) {
      await sudo('apt-get', ['update'])
      const { stderr } = await attempt()
      complaint = /^E: (.*)/m.exec(stderr)?.[1] ?? ''
    }
  } catch (error) {
    return `no ${packages[0]}: ${error instanceof Error ? error.message.split('\n')[0] : String(error)}`
  }
  if (await there()) return undefined
  return `no ${packages[0]}: apt-get could not install it${complaint && `: ${complaint}`}`
}

/** Installs the newest Python clients from PyPI into a virtual environment. */
async function provideNewestPython(): Promise<string | undefined> {
  const there = () => runsSuccessfully(pythonWithNewestClients, ['-c', 'import confluent_kafka, kafka'])
  if (await there()) return undefined
  rmSync(newestDirectory, { recursive: true, force: true })
  const failure = await rejectionMessage(createPythonEnvironment(newestDirectory, ['confluent-kafka', 'kafka-python']))
  return failure ?? ((await there()) ? undefined : 'the newest Python clients are installed, but fail to import')
}

const aptOptions = { timeoutMs: 240_000, env: { DEBIAN_FRONTEND: 'noninteractive' } }

const JAVA_VERSION_MIN = '25'
const MAVEN_VERSION_MIN = '3.10'

/** Installs a JDK if the one on the PATH is too old and Debian has a newer one. Debian's Maven is too old, so that is only checked. */
export async function tryInstallJava(): Promise<string | undefined> {
  const hasJdk = async () => (await hasVersion('java', JAVA_VERSION_MIN)) && hasVersion('javac', JAVA_VERSION_MIN)
  const noJdk = await aptInstallIfMissing(hasJdk, [`openjdk-${JAVA_VERSION_MIN}-jdk-headless`])
  if (noJdk !== undefined) return `put a JDK of version ${JAVA_VERSION_MIN} or later first on the PATH (${noJdk})`
  if (await hasVersion('mvn', MAVEN_VERSION_MIN)) return undefined
  return `put Maven ${MAVEN_VERSION_MIN} or later first on the PATH`
}

/** Whether the program exists, and the first number that its `--version` prints is at least `versionMin`. */
async function hasVersion(command: string, versionMin: string): Promise<boolean> {
  const finished = await run(command, ['--version'], { timeoutMs: 240_000 }).catch((error: NodeJS.ErrnoException) => {
    // A directory of the PATH that this user can't search turns ENOENT into EACCES.
    if (error.code !== 'ENOENT' && error.code !== 'EACCES') throw error
  })
  const version = / (\d+(?:\.\d+)*)/.exec(finished?.stdout.toString() ?? '')?.[1]
  return version !== undefined && version.localeCompare(versionMin, 'en', { numeric: true }) >= 0
}

async function provideKafka(): Promise<string | undefined> {
  const version = /<kafka.version>(.*)<\/kafka.version>/.exec(readFileSync(KAFKA_POM, 'utf8'))?.[1] ?? ''
  if (existsSync(path.join(kafkaLibraries, `kafka_2.13-${version}.jar`))) return undefined
  rmSync(kafkaLibraries, { recursive: true, force: true })
  return rejectionMessage(mavenJars(KAFKA_POM, kafkaLibraries))
}

/** Options for every run of Maven. Some libraries' POMs name other repositories, which it must not contact. */
export const MAVEN_CENTRAL_ONLY = ['-gs', path.join(import.meta.dirname, 'central-only.xml')]

/** The environment for every run of Go. By default, Go asks a module's own host for what the module proxy lacks. */
export async function goProxyOnly(): Promise<{ GOPROXY: string }> {
  const { stdout } = await runOrThrow('go', ['env', 'GOPROXY'])
  return {
    GOPROXY: stdout
      .toString()
      .trim()
      .replace(/[,|]direct$/, ''),
  }
}

/** Downloads a POM's dependencies into `directory`, unless that exists. Throws if the download fails. */
export function mavenJars(pom: string, directory: string): Promise<string> {
  return createCacheEntryIfMissing(directory, (staging) => {
    mkdirSync(staging, { recursive: true })
    copyFileSync(pom, path.join(staging, 'pom.xml'))
    const copy = [
      '-B',
      '-q',
      '-f',
      path.join(staging, 'pom.xml'),
      'dependency:copy-dependencies',
      '-DincludeScope=runtime',
    ]
    return runOrThrow('mvn', [...MAVEN_CENTRAL_ONLY, ...copy, `-DoutputDirectory=${staging}`], { timeoutMs: 300_000 })
  })
}

/** Installs packages that Debian lacks, such as `etcd=3.4.16`, into a directory of their own. */
export function installFromConda(directory: string, packages: readonly string[]): Promise<string | undefined> {
  const create = ['create', '-y', '-q', '--override-channels', '-c', 'conda-forge', ...packages]
  return rejectionMessage(
    createCacheEntryIfMissing(directory, (staging) =>
      runOrThrow('micromamba', [...create, '-p', staging], { timeoutMs: 300_000 }),
    ),
  )
}

/** Installs npm packages, such as `jest@30.5.2`, without their scripts. Returns the directory that holds their `node_modules`. */
export function installFromNpm(what: string, packages: readonly string[]): Promise<string> {
  return fillCacheDirectory(what, packages.join(), async (directory) => {
    const flags = ['--prefix', directory, '--ignore-scripts', '--no-audit', '--no-fund', '--no-update-notifier']
    await runOrThrow('npm', ['install', ...flags, ...packages], { timeoutMs: 300_000 })
  })
}
