// What `npm run verify` needs to know about the git checkout: its files, and the history since the last release.

import { spawnSync } from 'node:child_process'
import path from 'node:path'

/** Git pathspecs. These files describe a release, so they are written after its commit is frozen. */
const DESCRIPTIONS = ['*.md', 'bench/results', 'docs/images']

export class Checkout {
  readonly root: string
  /** Git pathspecs. */
  readonly #files: readonly string[]
  readonly #sources: readonly string[]

  /** The reports are left out of the checkout's files, so that writing one does not void its own results. */
  constructor(root: string, reportFiles: readonly string[]) {
    const reports = reportFiles.map((file) => path.relative(root, file)).filter((file) => !file.startsWith('..'))
    this.root = root
    this.#files = ['.', ...reports.map((report) => `:(exclude)${report}*`)]
    this.#sources = [...this.#files, ...DESCRIPTIONS.map((paths) => `:(exclude)${paths}`)]
  }

  /** The commit that is checked out. Undefined outside a git checkout. */
  head(): string | undefined {
    return this.#git('rev-parse', '--short=8', 'HEAD')
  }

  /** The tracked files, even if deleted, and the untracked ones that git does not ignore. Undefined outside a git checkout. */
  files(): string[] | undefined {
    const listed = this.#git('ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...this.#files)
    return listed?.split('\0').filter((file) => file !== '')
  }

  /** Whether the working tree equals the commit in everything but the files that describe a release. */
  hasSourcesOf(commit: string): boolean {
    return this.#changedSince(commit, this.#sources)?.length === 0
  }

  /** The last of HEAD's first parents before the sources change after this commit. Undefined if HEAD does not descend from it. */
  lastWithSourcesOf(commit: string): string | undefined {
    if (this.#git('merge-base', '--is-ancestor', commit, 'HEAD') === undefined) return undefined
    const changes = this.#git('rev-list', '--first-parent', `${commit}..HEAD`, '--', ...this.#sources)
    return this.#git('rev-parse', changes ? `${changes.split('\n').at(-1)}^` : 'HEAD')
  }

  /** In the form of ISO 8601, and in UTC. Undefined if the commit is unknown. */
  timeOf(commit: string): string | undefined {
    const seconds = this.#git('log', '-1', '--format=%ct', commit, '--')
    return seconds === undefined ? undefined : new Date(1000 * Number(seconds)).toISOString()
  }

  /** Whether everything is committed, including Markdown. */
  isClean(): boolean {
    return this.#changedSince('HEAD', ['.'])?.length === 0
  }

  /** Whether the commit is in the history of HEAD, but not in that of `base`. False if either is unknown. */
  hasAfter(base: string, commit: string): boolean {
    const countBeyond = (other: string) => this.#git('rev-list', '--count', `${other}..${commit}`, '--')
    return countBeyond('HEAD') === '0' && Number(countBeyond(base)) > 0
  }

  /** The files that differ from the commit, including untracked ones. Undefined if the commit is unknown. */
  #changedSince(commit: string, paths: readonly string[]): string[] | undefined {
    const changed = this.#git('diff', '--name-only', '--no-renames', '-z', commit, '--', ...paths)
    const untracked = this.#git('ls-files', '--others', '--exclude-standard', '-z', '--', ...paths)
    if (changed === undefined || untracked === undefined) return undefined
    return (changed + untracked).split('\0').filter((file) => file !== '')
  }

  /** Returns git's output, or undefined if git is not installed, this is not a checkout, or the object is unknown. */
  #git(...args: string[]): string | undefined {
    const { status, stdout } = spawnSync('git', args, { cwd: this.root, encoding: 'utf8', maxBuffer: 64 << 20 })
    return status === 0 ? stdout.trimEnd() : undefined
  }
}
