// What `npm run verify` needs to know about the git checkout: the commit that decides its seeds, and whether an earlier result still
// applies. Neither depends on the benchmarks' results, the manual's pictures, or prose, which is Markdown outside of code blocks.

import { spawnSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'

/** Derived seeds begin above those of CI and of the planted bugs, and leave room for a range of seeds below 2^31. */
const SEED_MIN = 1_000_000
const SEED_COUNT = 1_000_000_000

export const seedOfCommit = (commit: string): number =>
  SEED_MIN + (hash('sha256', commit, 'buffer').readUInt32BE() % SEED_COUNT)

const DAY_MS = 86_400_000
/** A prime above the gate's longest range of seeds: no two days share a seed, and N days in a row take each of a slot's N choices. */
const SEEDS_PER_DAY = 10_007

/** The seed of the UTC day that contains the time. */
export const seedOfDay = (timeMs: number): number =>
  SEED_MIN + ((Math.floor(timeMs / DAY_MS) * SEEDS_PER_DAY) % SEED_COUNT)

/** Git pathspecs. These files describe a release, so they are written after its commit is frozen. */
const DESCRIPTIONS = ['*.md', 'bench/results', 'docs/images']

export class Checkout {
  readonly #root: string
  /** Git pathspecs. */
  readonly #sources: readonly string[]

  /** `reportFile` is no source, so that writing it does not invalidate its own results. */
  constructor(root: string, reportFile: string) {
    const report = path.relative(root, reportFile)
    this.#root = root
    const excluded = [...DESCRIPTIONS, ...(report.startsWith('..') ? [] : [`${report}*`])]
    this.#sources = ['.', ...excluded.map((paths) => `:(exclude)${paths}`)]
  }

  /** The commit that is checked out. Undefined outside a git checkout. */
  head(): string | undefined {
    return this.#git('rev-parse', '--short=8', 'HEAD')
  }

  /** The full id of the latest commit that changed the sources. Undefined outside a git checkout. */
  sourceCommit(): string | undefined {
    return this.#git('log', '-1', '--format=%H', '--', ...this.#sources) || undefined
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

  /** Whether the manual in the working tree has the same code blocks as the commit's. */
  hasExamplesOf(commit: string): boolean {
    const pages = this.#changedSince(commit, ['README.md', 'docs/*.md'])
    if (pages === undefined) return false
    return pages.every((page) => {
      const file = path.join(this.#root, page)
      const now = existsSync(file) ? readFileSync(file, 'utf8') : ''
      return codeBlocksOf(now) === codeBlocksOf(this.#git('show', `${commit}:${page}`) ?? '')
    })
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
    const { status, stdout } = spawnSync('git', args, { cwd: this.#root, encoding: 'utf8', maxBuffer: 64 << 20 })
    return status === 0 ? stdout.trimEnd() : undefined
  }
}

const codeBlocksOf = (page: string): string => (page.match(/^ *```[^]*?^ *```/gm) ?? []).join('\n')
