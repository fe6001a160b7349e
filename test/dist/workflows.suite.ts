// Checks what can be checked of the GitHub workflows without GitHub: actionlint, and the release's shell steps with stand-ins for `docker`,
// `gh` and `curl`, and a mock of npm's registry. It also runs shellcheck on the scripts that ship or release. Needs micromamba with
// conda-forge, or exits with 77.

import assert from 'node:assert/strict'
import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, test } from 'node:test'
import { parse } from 'yaml'
import { cacheDirectory } from '../../harness/install/cache.ts'
import { installFromConda } from '../../harness/install/provide.ts'
import { reportNotRunnable } from '../../harness/not-runnable.ts'
import { ROOT } from '../../harness/paths.ts'
import { run, runOrThrow } from '#commands/testbed/processes/process.ts'
import { MockNpmRegistry, onlyEnvironment } from './mock-npm-registry.ts'
import { pathWithPinnedNpm } from './pinned-npm.ts'

const linters = path.join(cacheDirectory, 'actionlint-1.7.12-shellcheck-0.11.0-jq-1.8.1')
const why = await installFromConda(linters, ['actionlint=1.7.12', 'shellcheck=0.11.0', 'jq=1.8.1'])
if (why !== undefined) process.exit(reportNotRunnable(why))
const actionlint = path.join(linters, 'bin/actionlint')
const shellcheck = path.join(linters, 'bin/shellcheck')
const programs = `${path.join(linters, 'bin')}:${await pathWithPinnedNpm()}`

const PLATFORMS = ['linux-x64', 'linux-arm64', 'darwin-arm64', 'darwin-x64']

const release = readFileSync(path.join(ROOT, '.github/workflows/release.yml'), 'utf8')

interface WorkflowJob {
  readonly needs?: string | readonly string[]
  readonly if?: string
  readonly permissions?: Readonly<Record<string, string>>
  readonly strategy?: { readonly matrix: { readonly include: readonly { platform: string; runner: string }[] } }
  readonly steps?: readonly { readonly name?: string; readonly if?: string; readonly run?: string }[]
}

const { jobs } = parse(release) as { jobs: Record<string, WorkflowJob> }

const NAME = '@some-scope/chronik'
const IMAGES = ['chronik:1.2.3', 'chronik:1.2.3-sql', 'chronik-dev:1.2.3'].map((name) => `ghcr.io/some-owner/${name}`)

/**
 * Each logs its call, and fails if the call contains FAILS. They keep what was published in the working directory. The containers of
 * `docker` return what was produced, and that of the image in BROKEN ends at once.
 */
const STAND_INS = {
  gh: `for filter; do :; done
  case "$*" in
    *'/pages '*) echo "$PAGES" | jq -r "$filter" ;;
    *'/github-pages '*) echo "$ENVIRONMENT" | jq -r "$filter" ;;
    *'/deployment-branch-policies '*) echo "$POLICIES" | jq -r "$filter" ;;
    'release list'*) cat releases | jq -sr "$filter" ;;
    'release create'*) echo '{"tagName":"'"$3"'","isDraft":true}' >>releases ;;
    'release upload'*) cp release/SHA256SUMS uploaded ;;
    'release download'*) cat uploaded ;;
    'release edit'*) echo '{"tagName":"'"$3"'","isDraft":false}' >releases ;;
  esac`,
  curl: `for url; do :; done
  case $url in
    */token*) echo '{"token":"bearer"}' ;;
    */uploads/) echo "$UPLOAD_STATUS" ;;
    *) image=$(echo "$url" | sed 's|https://||; s|v2/||; s|/manifests/|:|')
      if grep -q "^$image " images; then echo 200; else echo "$MISSING_STATUS"; fi ;;
  esac`,
  docker: `case "$*" in
    *' --push '*) echo "\${10} $8" >>images ;;
    'buildx imagetools inspect'*) grep "^$4 " images ;;
    run*) echo "$7@$6" ;;
    "logs $BROKEN") echo 'exec format error' ;;
    logs*) echo 'node 1 is ready' ;;
    inspect*) echo false ;;
    *' produce '*) cat >records ;;
    *' consume '*) [ -n "$LOSES_RECORDS" ] || cat records ;;
  esac`,
}

const policies = (type: string, name: string): string => JSON.stringify({ branch_policies: [{ type, name }] })

/** A repository that is set up as tools/dist/README.md says. */
const SETTINGS = {
  GITHUB_SERVER_URL: 'https://github.com',
  GITHUB_REPOSITORY_OWNER: 'Some-Owner',
  GITHUB_REPOSITORY: 'Some-Owner/Log',
  GITHUB_ACTOR: 'someone',
  GITHUB_SHA: 'c0ffee',
  TOKEN: 'token',
  NPM_PACKAGE: NAME,
  PAGES: '{"build_type":"workflow"}',
  ENVIRONMENT: '{"deployment_branch_policy":{"custom_branch_policies":true}}',
  POLICIES: policies('tag', 'v*'),
  UPLOAD_STATUS: '202',
  MISSING_STATUS: '404',
}

let workspace: string
let npmRegistry: MockNpmRegistry

const write = (file: string, text: string): void => writeFileSync(path.join(workspace, file), text, { mode: 0o755 })

function addStandIn(name: string, script: string): void {
  const fails = `case "${name} $*" in *"\${FAILS:-nothing fails}"*) exit 1 ;; esac`
  write(`stand-ins/${name}`, `#!/bin/sh\necho "${name} $*" >>calls\n${fails}\n${script}\n`)
}

/** Puts a version's checkout and artifacts into the workspace. */
async function build(version: string, contents = 'the files'): Promise<void> {
  const manifest = JSON.stringify({ name: 'chronik', version, scripts: { prepare: 'exit 1' } })
  for (const file of ['package.json', 'package/package.json']) write(file, manifest)
  for (const file of ['package/README.md', 'release/SHA256SUMS']) write(file, contents)
  await runOrThrow('tar', ['-czf', `release/chronik-${version}.tgz`, 'package'], { cwd: workspace })
}

beforeEach(async () => {
  workspace = mkdtempSync(path.join(tmpdir(), 'chronik-workflows-'))
  for (const folder of ['stand-ins', 'package', 'release']) mkdirSync(path.join(workspace, folder))
  for (const folder of ['test', 'tools']) symlinkSync(path.join(ROOT, folder), path.join(workspace, folder))
  for (const file of ['releases', 'images']) write(file, '')
  for (const [name, script] of Object.entries(STAND_INS)) addStandIn(name, script)
  await build('1.2.3')
  npmRegistry = await MockNpmRegistry.start()
  npmRegistry.trusted.add(NAME)
})

afterEach(() => {
  npmRegistry.stop()
  rmSync(workspace, { recursive: true })
})

const steps = Object.entries(jobs).flatMap(([job, { steps: own = [] }]) => own.map((step) => ({ job, ...step })))
const stepNamed = (name: string) => steps.find((step) => step.name === name) ?? assert.fail(`no step "${name}"`)

/** Runs a step of the release as GitHub would. Returns its exit code, and its calls of the stand-ins. */
async function runStep(name: string, more: Record<string, string> = {}) {
  const PATH = `${path.join(workspace, 'stand-ins')}:${programs}`
  const environment = onlyEnvironment({ PATH, ...npmRegistry.environment(workspace), ...SETTINGS, ...more })
  write('calls', '')
  const command = [...environment, 'bash', '-ec', stepNamed(name).run ?? '']
  const { code, stderr } = await run('env', command, { cwd: workspace, timeoutMs: 600_000 })
  return { code, stderr, calls: readFileSync(path.join(workspace, 'calls'), 'utf8') }
}

/** Returns the step's calls of the stand-ins. */
async function passes(name: string, more: Record<string, string> = {}): Promise<string> {
  const { code, stderr, calls } = await runStep(name, more)
  assert.equal(code, 0, stderr)
  return calls
}

async function fails(name: string, more: Record<string, string>, message: RegExp): Promise<string> {
  const { code, stderr, calls } = await runStep(name, more)
  assert.notEqual(code, 0)
  assert.match(stderr, message)
  return calls
}

const jobsBefore = (job: string): string[] =>
  [(jobs[job] ?? assert.fail(`no job ${job}`)).needs ?? []].flat().flatMap((needed) => [...jobsBefore(needed), needed])

test('actionlint accepts the workflows, and would notice a mistake', async () => {
  const workflows = globSync('.github/workflows/*.yml', { cwd: ROOT })
  await runOrThrow(actionlint, ['-shellcheck', shellcheck, ...workflows], { cwd: ROOT })
  const { stdout } = await run(actionlint, ['-'], { cwd: ROOT, input: release.replace('needs: ci', 'needs: cd') })
  assert.match(stdout.toString(), /needs job "cd" which does not exist/)
})

test('the workflows run only scripts that package.json has', () => {
  const { scripts } = JSON.parse(readFileSync(path.join(ROOT, 'package.json'), 'utf8')) as { scripts: object }
  const used = globSync(path.join(ROOT, '.github/workflows/*.yml')).flatMap(
    (file) => readFileSync(file, 'utf8').match(/(?<=npm run )\S+/g) ?? [],
  )
  assert.deepEqual(used.filter((name) => name in scripts).toSorted(), used.toSorted())
})

test('a release needs the tag of the version, and the changelog and report of its sources', async () => {
  await passes('Check that the tag is the version', { GITHUB_REF_NAME: 'v1.2.3' })
  assert.equal((await runStep('Check that the tag is the version', { GITHUB_REF_NAME: 'v1.2.31' })).code, 1)
  assert.deepEqual(
    jobs['version']?.steps?.slice(-2).map((step) => step.run),
    ['npm run verify -- --check-release', 'node tools/dist/check-parts.ts --node-downloads https://nodejs.org/dist'],
  )
})

test('nothing is published before every check', () => {
  const publishing = ['images', 'npm', 'release', 'site']
  const checking = Object.keys(jobs).filter((job) => !publishing.includes(job))
  for (const [i, job] of publishing.entries()) {
    assert.deepEqual(new Set(jobsBefore(job)), new Set([...checking, ...publishing.slice(0, i)]), job)
  }
  const names = jobs['images']?.steps?.map(({ name }) => name)
  assert.deepEqual(names?.slice(-2), ['Try the images', 'Push the images'])
})

test('a rehearsal runs every check, and no step that writes', () => {
  const isRehearsed = (step: { job: string; if?: string }): boolean =>
    ![step.if, jobs[step.job]?.if].some((condition) => condition?.startsWith("github.event_name == 'push'"))
  const scripts = steps.filter((step) => step.run?.startsWith('tools/dist/publish/'))
  assert.equal(scripts.length, 9)
  for (const step of scripts) assert.equal(isRehearsed(step), /sh (check|try)/.test(step.run ?? ''), step.name)
  assert.ok(!isRehearsed({ job: 'site' }))
})

test('no secret is used, and npm is checked with the permissions that publish', () => {
  assert.doesNotMatch(release, /secrets\./)
  for (const job of ['npm-check', 'npm'])
    assert.deepEqual(jobs[job]?.permissions, { contents: 'read', 'id-token': 'write' })
})

test('every platform must be built, and its archive runs on a machine of its own kind', async () => {
  addStandIn('npm', '')
  const calls = await passes('Build the artifacts')
  assert.deepEqual(calls.match(/(?<=--platform )\S+/g), PLATFORMS)
  assert.ok(calls.includes('--node-downloads https://nodejs.org/dist'))
  const matrix = jobs['archives']?.strategy?.matrix.include ?? []
  const platformOf = (runner: string): string =>
    runner.startsWith('macos')
      ? `darwin-${runner.endsWith('-intel') ? 'x64' : 'arm64'}`
      : `linux-${runner.endsWith('-arm') ? 'arm64' : 'x64'}`
  assert.deepEqual(
    matrix.map(({ platform, runner }) => [platform, platformOf(runner)]),
    PLATFORMS.map((platform) => [platform, platform]),
  )
  write('release/chronik-1.2.3-darwin-x64.tar.gz', 'no archive')
  await fails('Try the archive', { PLATFORM: 'darwin-x64' }, /not in gzip format/)
})

test('Pages must deploy from a workflow and accept the tag, except for a release candidate', async () => {
  const step = 'Check that the site can be deployed'
  await passes(step)
  await passes(step, { ENVIRONMENT: '{"deployment_branch_policy":null}', POLICIES: policies('branch', 'main') })
  await fails(step, { FAILS: '/pages' }, /set the source of Pages/)
  await fails(step, { PAGES: '{"build_type":"legacy"}' }, /set the source of Pages/)
  await fails(step, { POLICIES: policies('branch', 'v*') }, /does not accept the tag v1\.2\.3/)
  await fails(step, { POLICIES: policies('tag', 'v2.*') }, /does not accept the tag v1\.2\.3/)
  await build('1.2.3-rc.1')
  assert.equal(await passes(step), '')
})

test("each image runs on both processors, under the owner's name in lower case", async () => {
  const calls = await passes('Try the images')
  assert.deepEqual(
    calls.match(/\S+(?= chronik consume)/g),
    IMAGES.flatMap((image) => [`${image}@linux/amd64`, `${image}@linux/arm64`]),
  )
  assert.doesNotMatch(calls, /--push/)
})

test('an image that does not start, or loses records, stops the release', async () => {
  await fails('Try the images', { BROKEN: `${IMAGES.at(-1)}@linux/arm64` }, /the node ended: exec format error/)
  await fails('Try the images', { LOSES_RECORDS: 'yes' }, /instead of the produced records/)
})

test('the check of the images needs the permission to push, and a definite response about each tag', async () => {
  const step = 'Check that the images can be pushed'
  assert.doesNotMatch(await passes(step), /--push/)
  await fails(step, { FAILS: '/token' }, /no token for some-owner\/chronik/)
  await fails(step, { UPLOAD_STATUS: '403' }, /can't push .* \(HTTP 403\)/)
  await fails(step, { MISSING_STATUS: '503' }, /does not say whether .* exists/)
})

test('a rerun pushes only the missing images, and another commit replaces none', async () => {
  const pushedBy = (calls: string) => calls.match(/(?<=--tag )\S+(?=.* --push )/g) ?? []
  assert.deepEqual(pushedBy(await fails('Push the images', { FAILS: 'SQL=true' }, /^$/)), IMAGES.slice(0, 2))
  assert.deepEqual(pushedBy(await fails('Push the images', { GITHUB_SHA: 'decade' }, /of another commit/)), [])
  assert.deepEqual(pushedBy(await passes('Push the images')), IMAGES.slice(1))
  assert.deepEqual(pushedBy(await passes('Push the images')), [])
})

test('the chart names the image that is pushed', async () => {
  addStandIn('npm', '')
  const calls = await passes('Build the artifacts')
  assert.equal(`${/--image (\S+)/.exec(calls)?.[1]}:1.2.3`, IMAGES[0])
})

const DRAFT = 'Upload the files to a draft'
const writesOf = (calls: string) => calls.match(/(?<=^gh release )(create|upload|edit|delete)/gm) ?? []

test('the notes give the alias, and only a release candidate is a prerelease', async () => {
  const calls = await passes(DRAFT)
  assert.match(calls, /^gh release create v1.2.3 --draft .*`npm install chronik@npm:@some-scope\/chronik@1\.2\.3`/m)
  assert.doesNotMatch(calls, /--prerelease/)
  await build('1.2.3-rc.1')
  const withoutNpm = await passes(DRAFT, { NPM_PACKAGE: '' })
  assert.match(withoutNpm, /^gh release create v1.2.3-rc.1 .*--prerelease/m)
  assert.doesNotMatch(withoutNpm, /npm install/)
})

test('a rerun completes the draft, and never changes a public release', async () => {
  const check = 'Check that the version is not released with other files'
  assert.deepEqual(writesOf(await passes(check)), [])
  assert.deepEqual(writesOf(await fails(DRAFT, { FAILS: 'release list' }, /^$/)), [])
  assert.deepEqual(writesOf(await fails(DRAFT, { FAILS: 'release upload' }, /^$/)), ['create', 'upload'])
  assert.deepEqual(writesOf(await passes(DRAFT)), ['upload'])
  assert.deepEqual(writesOf(await passes('Publish the release')), ['edit'])
  for (const step of [check, DRAFT, 'Publish the release']) assert.deepEqual(writesOf(await passes(step)), [])
  await build('1.2.3', 'other files')
  for (const step of [check, DRAFT]) assert.deepEqual(writesOf(await fails(step, {}, /with other files/)), [])
})

const NPM_CHECK = 'Check that npm would accept the package'

test('npm is left out without a name, and the check refuses a name that is invalid or not ours', async () => {
  for (const step of [NPM_CHECK, 'Publish to npm']) await passes(step, { NPM_PACKAGE: '' })
  await fails(NPM_CHECK, { NPM_PACKAGE: '@Some-Scope' }, /must be a package's name/)
  await fails(NPM_CHECK, { NPM_PACKAGE: '@stranger/log' }, /package not found[^]*not a trusted publisher/)
  await fails(NPM_CHECK, { ACTIONS_ID_TOKEN_REQUEST_TOKEN: '' }, /not a trusted publisher/)
  await passes(NPM_CHECK)
  assert.deepEqual(npmRegistry.publications, [])
})

test('npm gets each version once, with its repository, and `latest` is never a candidate or an older version', async () => {
  await passes('Publish to npm')
  await passes('Publish to npm')
  await build('1.2.3', 'other files')
  await fails(NPM_CHECK, {}, /cannot publish over/)
  await build('1.2.2')
  await fails(NPM_CHECK, {}, /1\.2\.3 is higher/)
  await build('1.3.0-rc.1')
  await passes('Publish to npm')
  assert.deepEqual(
    npmRegistry.publications.map((publication) => [publication.name, publication.access, publication['dist-tags']]),
    [
      [NAME, 'public', { latest: '1.2.3' }],
      [NAME, 'public', { next: '1.3.0-rc.1' }],
    ],
  )
  assert.equal(
    npmRegistry.publications[0]?.versions['1.2.3']?.repository?.url,
    'git+https://github.com/Some-Owner/Log.git',
  )
})

test('a Mac runs npm start in a fresh checkout, and then npm test', () => {
  const workflow = readFileSync(path.join(ROOT, '.github/workflows/macos.yml'), 'utf8')
  assert.match(workflow, /runs-on: macos-/)
  assert.deepEqual(workflow.match(/(?<=run: ).*/g), ['sh test/dist/smoke.sh checkout', 'npm test'])
})

test('each night runs the gate and every share of the rotation, with the seed of the date', () => {
  const nightly = readFileSync(path.join(ROOT, '.github/workflows/nightly.yml'), 'utf8')
  assert.match(nightly, /run: npm run verify -- --nightly \$\{\{ matrix\.tier \}\}$/m)
  const [gate, ...shares] = /tier: \[(.*)\]/.exec(nightly)![1]!.split(', ')
  assert.equal(gate, "''")
  assert.deepEqual(
    shares,
    shares.map((_, i) => `--rotation --share ${i + 1}/${shares.length}`),
  )
})

test("shellcheck accepts the Debian package's scripts, the smoke test and the scripts that publish", async () => {
  const publishing = globSync('tools/dist/publish/*.sh', { cwd: ROOT })
  await runOrThrow(shellcheck, ['test/dist/smoke.sh', ...publishing], { cwd: ROOT })
  const scripts = ['chronik', 'postinst', 'prerm', 'postrm']
  // SC2043 takes the placeholder of the units for a list of one.
  await runOrThrow(shellcheck, ['--exclude=SC2043', ...scripts], { cwd: path.join(ROOT, 'tools/dist/debian') })
})
