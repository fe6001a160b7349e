// Tests every installation method with each supported version of npm. The installed package must produce and consume a
// record, even if npm runs no install scripts.

import { mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { check } from '../clients/host.ts'
import { type FinishedProcess, runOrThrow } from '#commands/testbed/processes/process.ts'
import type { SuiteContext, Suite, Test } from '../suite.ts'

const repository = path.resolve(import.meta.dirname, '../../..')

/** Major versions. By default, npm 12 neither runs install scripts nor installs from git. */
const NPM_VERSIONS = [11, 12]

const INSTALL_MS_MAX = 600_000

/** A version of npm, and the environment that selects it. */
interface Tools {
  readonly npm: number
  readonly env: Readonly<Record<string, string>>
}

export const installsSuite: Suite = {
  name: 'installs',
  needs: [],
  async tests(context) {
    const directory = path.join(context.directory, 'installs')
    const cache = await ownNpmCache(path.join(directory, 'npm'))
    const tarball = await pack(directory)
    const tests: Test[] = []
    for (const npm of NPM_VERSIONS) {
      const programs = path.join(await installFromNpm(`npm-${npm}`, [`npm@${npm}`]), 'node_modules', '.bin')
      const env = {
        PATH: [programs, path.dirname(process.execPath), '/usr/bin', '/bin'].join(':'),
        npm_config_cache: cache,
      }
      tests.push(...waysToInstall(context, { npm, env }, { directory, tarball }))
    }
    context.afterSuite(async () => rmSync(directory, { recursive: true, force: true }))
    return tests
  },
}

function waysToInstall(
  context: SuiteContext,
  tools: Tools,
  { directory, tarball }: { readonly directory: string; readonly tarball: string },
): Test[] {
  const git = `git+${pathToFileURL(repository).href}`
  const allowGit = tools.npm >= 12 ? ['--allow-git=all'] : []
  const way = (name: string, body: (use: Use) => Promise<void>): Test => ({
    name: `${name}, npm ${tools.npm}`,
    timeoutMs: INSTALL_MS_MAX,
    async run() {
      const home = path.join(directory, `${name}-${tools.npm}`.replaceAll(' ', '-'))
      mkdirSync(home, { recursive: true })
      writeFileSync(path.join(home, 'package.json'), '{ "private": true }')
      const topic = context.topic('installs')
      await context.createTopics({ topic, numPartitions: 1 })
      await body({ home, topic, bootstrap: context.server.bootstrap, tools })
      rmSync(home, { recursive: true })
    },
  })
  const ofTarball = [
    way('tarball', async (use) => {
      await install(use, [tarball])
      await writeAndRead(use, [installed(use)])
    }),
    way('npx of the tarball', (use) => writeAndRead(use, npx([tarball]))),
    way('tarball without install scripts', withoutScripts(tarball)),
  ]
  const ofGit = way('git', async (use) => {
    await install(use, [...allowGit, git])
    await writeAndRead(use, [installed(use)])
  })
  const npxOfGit = way('npx of git', (use) => writeAndRead(use, npx([git], allowGit)))
  return [...ofTarball, ofGit, npxOfGit]
}

interface Use {
  readonly home: string
  readonly topic: string
  readonly bootstrap: string
  readonly tools: Tools
}

function withoutScripts(tarball: string): (use: Use) => Promise<void> {
  return async (use) => {
    await install(use, ['--ignore-scripts', tarball])
    await writeAndRead(use, [installed(use)])
  }
}

const installed = ({ home }: Use): string => path.join(home, 'node_modules', '.bin', 'chronik')

function npx(packages: readonly string[], options: readonly string[] = []): string[] {
  return ['npx', '--yes', ...options, ...packages.map((name) => `--package=${name}`), 'chronik']
}

async function install(use: Use, args: readonly string[]): Promise<void> {
  await runOrThrow('npm', ['install', '--no-audit', '--no-fund', ...args], inside(use))
}

async function writeAndRead(use: Use, chronik: readonly string[]): Promise<void> {
  const [program = '', ...first] = chronik
  const client = (...args: string[]): Promise<FinishedProcess> => {
    const all = [...first, ...args, '--bootstrap', use.bootstrap]
    return runOrThrow(program, all, { ...inside(use), input: 'a record\n' })
  }
  await client('produce', use.topic)
  const { stdout } = await client('consume', use.topic, '--until-end')
  check(stdout.toString() === 'a record\n', `it read ${JSON.stringify(stdout.toString())}`)
}

const inside = ({ home, tools }: Use) => ({ cwd: home, env: tools.env, timeoutMs: INSTALL_MS_MAX })

/** Packs the existing build into a tarball. */
async function pack(directory: string): Promise<string> {
  mkdirSync(directory, { recursive: true })
  const args = ['pack', '--ignore-scripts', '--silent', '--pack-destination', directory]
  await runOrThrow('npm', args, { cwd: repository, timeoutMs: INSTALL_MS_MAX })
  const name = readdirSync(directory).find((file) => file.endsWith('.tgz'))
  return path.join(directory, name ?? 'none')
}

/** Creates a private npm cache, so that npx installs are removed with the suite. The download cache stays shared. */
async function ownNpmCache(directory: string): Promise<string> {
  const { stdout } = await runOrThrow('npm', ['config', 'get', 'cache'], { timeoutMs: INSTALL_MS_MAX })
  const shared = path.join(stdout.toString().trim(), '_cacache')
  mkdirSync(directory, { recursive: true })
  mkdirSync(shared, { recursive: true })
  symlinkSync(shared, path.join(directory, '_cacache'))
  return directory
}
