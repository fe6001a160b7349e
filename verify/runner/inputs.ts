// Decides which files the result of a command depends on, and reduces their contents to a fingerprint. A result is void once its
// fingerprint changes. The inputs are the product, and the command's own files: its programs, and what they import or name. Where the
// code leaves a path open, the whole folder counts, or the whole checkout. Why: docs/decisions/0259-when-a-result-is-void.md

import { hash } from 'node:crypto'
import { readFileSync, statSync } from 'node:fs'
import { dirname, join, matchesGlob } from 'node:path/posix'
import { dependenciesOf, EVERYTHING, isAnalyzable } from '../../harness/sources/dependencies.ts'
import type { DocsRead } from './part.ts'

const FINGERPRINT_DIGITS = 16

/** Every other file belongs to the product, and so does each of these that the product uses. */
const OUTSIDE_PRODUCT = [
  /^(verify|test|bench|harness|docs|ops|\.github|\.ci)\//,
  /^tools\/(?!build\/|run\.mjs$|install\.mjs$|programs\.json$)/,
  /\/(testing|fixtures|contract)\//,
  /\.(test\.ts|md)$/,
  /^\.ox(lint|fmt)rc/,
]
const DOCUMENTATION = /\.md$|^(docs\/images|bench\/results)\//
const MANUAL_PAGE = /^(README|docs\/(?!decisions\/).*)\.md$/
/** Suites find an example by the heading above it. */
const HEADINGS_AND_CODE_BLOCKS = /^#.*|^ *```[^]*?^ *```/gm
/** The code that selects and starts test files. It names all of them, but runs only the selected ones. */
const TEST_RUNNER = /^(tools\/tests|harness\/sources)\//

/** Where the product states its version number. */
const VERSION_NUMBERS: Readonly<Record<string, RegExp>> = {
  'package.json': /(?<="name": "chronik",\s+"version": ")[^"]*/g,
  'package-lock.json': /(?<="name": "chronik",\s+"version": ")[^"]*/g,
  'src/foundation/base/version.ts': /(?<= VERSION = ')[^']*/g,
}

interface File {
  readonly bytes: Buffer
  /** A hash of the contents, and whether the file is executable. */
  readonly state: string
}

/** The files of a checkout at one moment. */
export class Inputs {
  readonly #files: ReadonlyMap<string, File>
  readonly #product: ReadonlySet<string>
  readonly #productHash: string
  readonly #uses = new Map<string, readonly string[]>()
  readonly #folders = new Map<string, readonly string[]>()
  readonly #fingerprints = new Map<string, string>()

  /** Returns `earlier` if nothing has changed, because it has already followed the imports. */
  static read(root: string, paths: readonly string[], earlier?: Inputs): Inputs {
    const files = new Map<string, File>()
    for (const path of paths) {
      const stat = statSync(join(root, path), { throwIfNoEntry: false })
      if (!stat?.isFile()) continue
      const bytes = readFileSync(join(root, path))
      files.set(path, { bytes, state: `${hash('sha256', bytes)} ${(stat.mode & 0o100) !== 0}` })
    }
    return earlier !== undefined && earlier.#equals(files) ? earlier : new Inputs(files)
  }

  private constructor(files: ReadonlyMap<string, File>) {
    this.#files = files
    const core = files.keys().filter((path) => !OUTSIDE_PRODUCT.some((pattern) => pattern.test(path)))
    // The product also names pages in its messages and suites in its tasks, but runs only its own code.
    const isCode = (path: string): boolean => files.has(path) && /^(src|console)\/.*(?<!\.md)$|\.mjs$/.test(path)
    this.#product = closureOf(core, (path) => this.#usesOf(path).filter(isCode))
    this.#productHash = hashOf(this.#product, (path) =>
      path in VERSION_NUMBERS ? this.#textOf(path).replaceAll(VERSION_NUMBERS[path]!, '') : files.get(path)!.state,
    )
  }

  /** `command` is its text, as in the report. */
  fingerprintOf(command: string, docsRead?: DocsRead): string {
    const entries = this.#entriesOf(command)
    const key = `${docsRead} ${entries.join(' ')}`
    return this.#fingerprints.getOrInsertComputed(key, () => {
      const own = hashOf(this.#filesReachedFrom(entries), (path) => this.#stateOf(path, docsRead))
      return hash('sha256', this.#productHash + own).slice(0, FINGERPRINT_DIGITS)
    })
  }

  #equals(files: ReadonlyMap<string, File>): boolean {
    const isSame = ([path, { state }]: [string, File]): boolean => this.#files.get(path)?.state === state
    return files.size === this.#files.size && files.entries().every(isSame)
  }

  /** The programs that the command starts, or the whole checkout if that is not clear. */
  #entriesOf(command: string): string[] {
    const [, task, args = ''] = /\bnpm run (\S+)(?: -- (.*))?/.exec(command) ?? []
    const entries = task === undefined ? this.#filesNamedBy(command) : this.#programsOf(task, args.split(' '))
    return entries.length > 0 ? entries : [EVERYTHING]
  }

  #filesNamedBy(command: string): string[] {
    return command.split(/[ ']+/).flatMap((word) => {
      if (word.includes('*')) return this.#filesWhere((path) => matchesGlob(path, word))
      return this.#files.has(word) ? [word] : []
    })
  }

  #programsOf(task: string, args: readonly string[]): string[] {
    if (task !== 'test') {
      const program = (JSON.parse(this.#textOf('tools/programs.json')) as Record<string, string>)[task]
      return program === undefined ? [] : [program]
    }
    if (args.some((arg) => arg === '' || arg.startsWith('-'))) return []
    const isSelected = (path: string): boolean => args.some((arg) => path.includes(arg))
    return this.#filesWhere((path) => (path.endsWith('.test.ts') ? isSelected(path) : TEST_RUNNER.test(path)))
  }

  /** A file of the product is among these only if the suite itself uses it. Then its version number counts too. */
  #filesReachedFrom(entries: readonly string[]): string[] {
    const reached = closureOf(entries, (path) => {
      if (path === EVERYTHING || this.#product.has(path)) return []
      if (!this.#files.has(path)) return this.#filesBelow(path)
      // A page is only read.
      return path.endsWith('.md') || TEST_RUNNER.test(path) ? [] : this.#usesOf(path)
    })
    return this.#filesWhere((path) => reached.has(EVERYTHING) || reached.has(path))
  }

  /** Code that uses a folder of programs runs neither the tests nor the README beside them. */
  #filesBelow(folder: string): readonly string[] {
    const isUsed = (path: string): boolean => path.startsWith('docs/') || !/(\.test\.ts|\/README\.md)$/.test(path)
    return this.#folders.getOrInsertComputed(folder, () =>
      this.#filesWhere((path) => path.startsWith(`${folder}/`) && isUsed(path)),
    )
  }

  /** The files and folders that a file may import, read or run. */
  #usesOf(path: string): readonly string[] {
    return this.#uses.getOrInsertComputed(path, () => {
      const text = this.#textOf(path)
      // A path in a string or a script may be passed to a program that runs in the checkout's root.
      const code = text.replaceAll(/^\s*(\/\/|\/?\*|#).*/gm, '')
      const spelled = (code.match(/(?<![\w./-])[\w.-]+(\/[\w.-]+)+/g) ?? []).filter(
        (word) => this.#files.has(word) && !word.endsWith('.md'),
      )
      if (isAnalyzable(path)) return [...dependenciesOf({ path, text }), ...spelled]
      // A program in another language may use anything beside it.
      return /\.(py|java|go|sh|cjs|c|cpp)$/.test(path) || text.startsWith('#!') ? [dirname(path), ...spelled] : []
    })
  }

  /** What a result depends on in this file. Undefined if nothing. */
  #stateOf(path: string, docsRead: DocsRead | undefined): string | undefined {
    if (docsRead === undefined || !DOCUMENTATION.test(path)) return this.#files.get(path)!.state
    if (docsRead === 'nothing' || !MANUAL_PAGE.test(path)) return undefined
    return this.#textOf(path).match(HEADINGS_AND_CODE_BLOCKS)?.join('\n')
  }

  #filesWhere(isWanted: (path: string) => boolean): string[] {
    return this.#files.keys().filter(isWanted).toArray()
  }

  #textOf(path: string): string {
    return this.#files.get(path)!.bytes.toString()
  }
}

function closureOf(first: Iterable<string>, next: (path: string) => readonly string[]): Set<string> {
  const reached = new Set(first)
  // Iteration also visits the entries that it adds.
  for (const path of reached) for (const used of next(path)) reached.add(used)
  return reached
}

function hashOf(paths: Iterable<string>, stateOf: (path: string) => string | undefined): string {
  const states = [...paths].toSorted().map((path) => [path, stateOf(path)])
  return hash('sha256', JSON.stringify(states.filter(([, state]) => state !== undefined)))
}
