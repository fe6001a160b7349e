// The project's conventions that can be checked by reading files, as pure functions from a file tree to problems. The tidy test runs
// them on the repository, and on planted bad samples to prove that each can fail.

import { type PackageLock, missingFromLock } from './complete-lock.ts'
import { isCode, isConsole, isSource, isTest } from './file-kinds.ts'
import { importsOf, type SourceFile } from '../harness/sources/imports.ts'
import { trustedCoreRule } from './tidy-core.ts'
import { decisionIndexRule, moduleMapRule } from './tidy-design-docs.ts'
import { docIndexRule, docLinksRule } from './tidy-docs.ts'
import { browserRule, foldersRule, layersRule, subpathsRule } from './tidy-imports.ts'

export interface Problem {
  readonly rule: string
  readonly path: string
  /** The 1-based line number, or 0 for the whole file. */
  readonly line: number
  readonly detail: string
}

/** A rule sees the whole tree, so that it may relate files to one another. */
export interface Rule {
  readonly name: string
  readonly why: string
  check(files: readonly SourceFile[]): Problem[]
}

/** The hard line length limit, for comments and long strings. Code is formatted to 120 columns. */
export const SOURCE_LINE_LENGTH_MAX = 140
export const FILE_LINES_MAX = 500

/** Creates a rule that checks each line separately. */
function lineRule(
  name: string,
  why: string,
  applies: (path: string) => boolean,
  complain: (line: string, path: string) => string | undefined,
): Rule {
  return {
    name,
    why,
    check: (files) =>
      files
        .filter((file) => applies(file.path))
        .flatMap((file) =>
          file.text.split('\n').flatMap((line, i) => {
            const detail = complain(line, file.path)
            return detail === undefined ? [] : [{ rule: name, path: file.path, line: i + 1, detail }]
          }),
        ),
  }
}

const fileHead: Rule = {
  name: 'file-head',
  why: 'every file opens with a comment that says what it is for; a test belongs to its subject',
  check: (files) =>
    files
      .filter((file) => isCode(file.path) && !isTest(file.path))
      .flatMap((file) => {
        const first = file.text.replace(/^#!.*\n/, '').trimStart()
        if (first.startsWith('//') || first.startsWith('/*')) return []
        return [{ rule: 'file-head', path: file.path, line: 1, detail: 'does not open with a comment' }]
      }),
}

const fileLength: Rule = {
  name: 'file-length',
  why: 'a file has one subject',
  check: (files) =>
    files
      .filter((file) => isCode(file.path))
      .flatMap((file) => {
        const lines = file.text.split('\n').length - 1
        if (lines <= FILE_LINES_MAX) return []
        return [{ rule: 'file-length', path: file.path, line: 0, detail: `${lines} lines, at most ${FILE_LINES_MAX}` }]
      }),
}

const columns = lineRule('columns', 'lines can be read side by side', isCode, (line) =>
  line.length > SOURCE_LINE_LENGTH_MAX ? `${line.length} columns, at most ${SOURCE_LINE_LENGTH_MAX}` : undefined,
)

// The marker words are split, so that this rule does not flag its own source.
const unfinished = new RegExp(`\\b(${['TO' + 'DO', 'FIX' + 'ME', 'XX' + 'X', 'HA' + 'CK'].join('|')})\\b`)
const finished = lineRule(
  'finished',
  'what is merged is finished, or is not there',
  () => true,
  (line) => unfinished.exec(line)?.[0],
)

const machinePath = new RegExp(
  `(^|[\\s'"\`(=:])/(${['wo' + 'rk', 'ro' + 'ot', 'ho' + 'me', 'Us' + 'ers', 'tm' + 'p'].join('|')})/`,
)
const machinePaths = lineRule(
  'machine-paths',
  'the project runs on any machine',
  () => true,
  (line) => machinePath.exec(line)?.[0],
)

const registryHost = new RegExp(
  `https?://[^\\s/'"]*(${['regis' + 'try', 'arti' + 'factory', 'ne' + 'xus'].join('|')})|^\\s*regis` + 'try\\s*=',
)
const registryHosts = lineRule(
  'registry-hosts',
  "where packages come from is the machine's affair",
  () => true,
  (line) => registryHost.exec(line)?.[0],
)

/** The name without a path, a file's ending or an alias to another package. */
const BARE_NAME = String.raw`chronik(?![\w/:-]|\.\w|@npm:)`
/** Separates the words of a command, in a shell or in an array. */
const GAP = String.raw`['",]* +['"[]*`
const RUNNER = String.raw`\b(?:npx|pnpx|bunx|(?:npm|pnpm|yarn|bun)${GAP}(?:exec|x|dlx))`
const INSTALLER = String.raw`\b(?:npm|pnpm|yarn|bun|deno)(?:${GAP}(?:global|-[\w-]+))*${GAP}(?:install|i|add|update|up|link)`
const FETCHES_BY_NAME = [
  // `--no` forbids npx to install what is missing.
  String.raw`${RUNNER}(?:${GAP}(?!--no['" ])-[\w-]*)*(?:${GAP}|=)${BARE_NAME}`,
  String.raw`${INSTALLER}(?:${GAP}[\w@./:=$-]+)*?${GAP}${BARE_NAME}`,
  String.raw`(?:npm:|npmjs\.\w+/(?:package/)?|unpkg\.com/|/npm/(?:v/)?)chronik(?![\w-])`,
  String.raw`"chronik": *"(?:[~^*\d]|latest)`,
  String.raw`\b[Ii]nstall(?:\]\(\S+\))? \x60chronik\x60`,
].map((source) => new RegExp(source))
const foreignPackage = lineRule(
  'foreign-package',
  "nothing fetches the npm package of the bare name, which may be a stranger's (decision 0208)",
  // The rule's samples, and samples of process titles.
  (path) => !/(^tools\/tidy|\/terminal-job)\.test\.ts$/.test(path),
  (line) => FETCHES_BY_NAME.map((pattern) => pattern.exec(line)?.[0]).find((found) => found !== undefined),
)

const suppressed = new RegExp(`@ts-(${['ig' + 'nore', 'no' + 'check', 'expect-' + 'error'].join('|')})`)
const suppressions = lineRule(
  'suppressions',
  'types are not switched off',
  isCode,
  (line) => suppressed.exec(line)?.[0],
)

/** An array literal that is spread whole, with at most one level of brackets inside. A method call on the literal is not matched. */
const arraySpread = /\.\.\.\[(?:[^[\]]|\[[^[\]]*\])*\][,)\]]/
const literalSpreads = lineRule('literal-spreads', 'layout is left to the formatter', isCode, (line) => {
  if (arraySpread.test(line)) return 'spreads an array literal: write its elements in place'
  return /\.\.\.\{/.test(line) ? 'spreads an object literal: write its properties in place' : undefined
})

const sleeping = /new Promise\b.*[Tt]imers\W*\.after\(.*\bresolve\)/
const doubling = /(Ms|_MS\w*\W?|_MS\[\w+\]) \* 2 \*\* |Math\.min\(.*(\b2 \* [\w.#]*Ms\b|Ms \* 2\b)/
/**
 * Files exempt from the ban on custom backoff: the retry utility itself, the Raft core, which can't import it, and a file that
 * doubles a threshold.
 */
const mayDouble = ['src/foundation/env/retry.ts', 'src/log/raft/election-timer.ts', 'src/log/peers/disk-health.ts']
const retries = lineRule(
  'retries',
  'waits and back-off come from src/foundation/env/retry.ts',
  (path) => isSource(path) && !mayDouble.includes(path),
  (line) => {
    if (sleeping.test(line)) return 'a hand-written wait: use sleepFor, retry or poll'
    return doubling.test(line) ? 'a hand-written back-off: use backoffMs' : undefined
  },
)

const readsStopwatch = /\bperformance\.now\(|\bprocess\.hrtime\b|\bDate\.now\(\) - [\w.]+ </
/** Tests that use or name the real clock without asserting how long something took. */
const mayReadStopwatch = [
  'bench/pinned/generator/load.test.ts',
  'src/foundation/env/node/host/node-host.test.ts',
  'src/foundation/env/node/network/accept-bursts.test.ts',
  'tools/lint.test.ts',
]
const realTime = lineRule(
  'real-time',
  '`npm test` passes on a busy machine; tests of real time are in test/timing',
  (path) => isTest(path) && !/^test\/(timing|compat)\//.test(path) && !mayReadStopwatch.includes(path),
  (line) => {
    if (readsStopwatch.test(line)) return 'measures real time: use simulated time, order or counts'
    return /, \{ timeout: [\d_]+ \}, /.test(line) ? 'a timeout of its own: the test runner detects hangs' : undefined
  },
)

const mutableGlobal = /^(export\s+)?(let|var)\s/
const globalCollection =
  /^(?:export\s+)?const\s+\w+(\s*:\s*[^=]+)?\s*=\s*(?:new\s+(?:Map|Set|WeakMap|WeakSet)\b|\[\]|\{\})/
const OWNERLESS_STATE: readonly string[] = [
  // An assertion has no owner through which the simulator could observe it.
  'src/foundation/base/assert.ts',
  // All clients of a program share one Kerberos helper process, and know nothing of each other.
  'src/foundation/env/node/gssapi/client-process.ts',
  // BullMQ creates each backend by itself, and that of a `Queue` must find the workers of its process.
  'src/clients/bullmq/library.ts',
]
const moduleState = lineRule(
  'module-state',
  'state has an owner: nothing mutable at module level',
  (path) => (isSource(path) || isConsole(path)) && !isTest(path) && !OWNERLESS_STATE.includes(path),
  (line) => {
    if (mutableGlobal.test(line)) return 'a module-level variable'
    const collection = globalCollection.exec(line)
    if (collection === null || /\b[Rr]eadonly/.test(collection[1] ?? '')) return undefined
    return 'a module-level collection that is not declared read-only'
  },
)

const barrels: Rule = {
  name: 'barrels',
  why: 'a name is imported from the file that owns it',
  check: (files) =>
    files
      .filter((file) => isSource(file.path))
      .flatMap((file) => {
        const at = file.text.search(/^export \*/m)
        if (at >= 0) {
          const line = file.text.slice(0, at).split('\n').length
          return [{ rule: 'barrels', path: file.path, line, detail: 'exports everything of another file' }]
        }
        if (!file.path.endsWith('/index.ts')) return []
        return [{ rule: 'barrels', path: file.path, line: 0, detail: 'an index file' }]
      }),
}

/**
 * Names that may be exported more than once: each file of `src/commands/cli/commands` exports a `command`, and each
 * program of a worker thread exports the other two.
 */
const exportedTwice: readonly string[] = ['command', 'loadWorkerHandler', 'workerModuleUrl']

const namesOnce: Rule = {
  name: 'names-once',
  why: 'a name that the product exports means one thing, wherever it is read',
  check: (files) => {
    const owners = new Map<string, string[]>()
    for (const { path, text } of files) {
      if (!isSource(path) || isTest(path) || path.includes('/testing/')) continue
      const declaration = /^export (?:async |abstract )*(?:class|const|enum|function\*?|interface|type) (\w+)/gm
      for (const name of new Set([...text.matchAll(declaration)].map((match) => match[1] ?? ''))) {
        owners.set(name, [...(owners.get(name) ?? []), path])
      }
    }
    return [...owners].flatMap(([name, paths]) => {
      const isTwice = paths.length > 1
      if (isTwice === exportedTwice.includes(name)) return []
      const detail = isTwice
        ? `${name} is exported by each of ${paths.join(', ')}`
        : `${name} has one owner: take it off the exceptions in tools/tidy.ts`
      return paths.map((path) => ({ rule: 'names-once', path, line: 0, detail }))
    })
  },
}

interface Manifest {
  readonly dependencies?: Readonly<Record<string, string>>
  readonly optionalDependencies?: Readonly<Record<string, string>>
  readonly devDependencies?: Readonly<Record<string, string>>
}

function manifestOf(files: readonly SourceFile[]): Manifest {
  const file = files.find(({ path }) => path === 'package.json')
  return file === undefined ? {} : (JSON.parse(file.text) as Manifest)
}

const pins: Rule = {
  name: 'pins',
  why: 'a fresh clone installs what was tested',
  check: (files) => {
    const { dependencies, optionalDependencies, devDependencies } = manifestOf(files)
    return Object.entries({ ...dependencies, ...optionalDependencies, ...devDependencies })
      .filter(([, version]) => !/^\d+\.\d+\.\d+(-[\w.]+)?$/.test(version))
      .map(([name, version]) => ({
        rule: 'pins',
        path: 'package.json',
        line: 0,
        detail: `${name} ${version} is not exact`,
      }))
  },
}

/** The build inlines these development dependencies, so users do not install them (tools/build/bundle.mjs). */
const INLINED = ['@exodus/bytes', '@rgrove/parse-xml', 'commander', 'fast-string-width', 'koffi']

const declared: Rule = {
  name: 'declared',
  why: 'what src imports is a runtime dependency, and each of those has its page in docs/decisions',
  check: (files) => {
    const { dependencies, optionalDependencies } = manifestOf(files)
    const names = Object.keys({ ...dependencies, ...optionalDependencies })
    const undeclared = files
      .filter((file) => isSource(file.path) && !isTest(file.path))
      .flatMap((file) =>
        importsOf(file.text)
          .filter(({ specifier }) => !/^([.#]|node:)/.test(specifier))
          .filter(({ specifier }) => !INLINED.some((name) => specifier === name || specifier.startsWith(`${name}/`)))
          .filter(({ specifier }) => !names.some((name) => specifier === name || specifier.startsWith(`${name}/`)))
          .map(({ specifier, line }) => ({
            rule: 'declared',
            path: file.path,
            line,
            detail: `${specifier} is no runtime dependency`,
          })),
      )
    const titles = files
      .filter((file) => /^docs\/decisions\/\d{4}-.*\.md$/.test(file.path))
      .map((file) => file.text.split('\n')[0] ?? '')
    const undecided = names
      .filter((name) => !titles.some((title) => title.includes(name.replace(/^@koromix\/koffi-.*/, 'koffi'))))
      .map((name) => ({
        rule: 'declared',
        path: 'package.json',
        line: 0,
        detail: `${name} has no page in docs/decisions`,
      }))
    return [...undeclared, ...undecided]
  },
}

/** Licences that allow use in, and distribution with, an Apache-2.0 program. */
const licencesAllowed = [
  'MIT',
  'ISC',
  'Apache-2.0',
  'BSD-2-Clause',
  'BSD-3-Clause',
  '0BSD',
  'BlueOak-1.0.0',
  'CC0-1.0',
  'Unlicense',
]

const licences: Rule = {
  name: 'licences',
  why: 'what we install may be used and passed on under Apache-2.0',
  check: (files) => {
    const lock = files.find(({ path }) => path === 'package-lock.json')
    if (lock === undefined) return []
    const { packages } = JSON.parse(lock.text) as { packages: Record<string, { license?: string }> }
    return Object.entries(packages)
      .filter(([path]) => path !== '')
      .filter(
        ([, { license = 'none' }]) =>
          !license
            .replace(/[()]/g, '')
            .split(' OR ')
            .some((choice) => choice.split(' AND ').every((one) => licencesAllowed.includes(one))),
      )
      .map(([path, { license = 'none' }]) => ({
        rule: 'licences',
        path: 'package-lock.json',
        line: 0,
        detail: `${path}: ${license}`,
      }))
  },
}

const completeLock: Rule = {
  name: 'complete-lock',
  why: '`npm ci` works in a fresh clone (else: npm run complete-lock)',
  check: (files) => {
    const lock = files.find(({ path }) => path === 'package-lock.json')
    if (lock === undefined) return []
    return missingFromLock(JSON.parse(lock.text) as PackageLock).map(({ name, version }) => ({
      rule: 'complete-lock',
      path: 'package-lock.json',
      line: 0,
      detail: `${name} ${version} is missing`,
    }))
  },
}

export const rules: readonly Rule[] = [
  layersRule,
  subpathsRule,
  trustedCoreRule,
  foldersRule,
  browserRule,
  fileHead,
  fileLength,
  columns,
  finished,
  machinePaths,
  registryHosts,
  foreignPackage,
  suppressions,
  literalSpreads,
  retries,
  realTime,
  moduleState,
  barrels,
  namesOnce,
  docLinksRule,
  docIndexRule,
  decisionIndexRule,
  moduleMapRule,
  pins,
  declared,
  licences,
  completeLock,
]
