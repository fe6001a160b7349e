// The tables of `formats/` twice: over today's sources, and over those of a released build.

import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { releasedSources } from './checkout.ts'
import * as today from './formats/all.ts'
import { FIRST_RELEASE, type Release, RELEASE_0_2 } from './releases.ts'

export type Tables = typeof today

export interface BothBuilds {
  readonly today: Tables
  readonly released: Tables
}

type Replacements = readonly (readonly [today: RegExp, released: string])[]

/** Modules and classes that had other names up to version 0.2.0. */
const RENAMED: Replacements = [
  [/\{ Rpc \}(.*)\/rpc\.ts/g, '{ Calls as Rpc }$1/calls.ts'],
  [/\{ DiskHealth \}(.*)\/disk-health\.ts/g, '{ Fitness as DiskHealth }$1/fitness.ts'],
]

/** Where a module lay in the first release, by where it lies today: the first that fits counts. */
const MOVED: Replacements = [
  [/\/src\/cluster\/frame-kinds\.ts/g, '/src/multiraft/frames.ts'],
  [/\/src\/replication\/lost-groups\.ts/g, '/src/server/lost-groups.ts'],
  [/\/src\/admin\/metrics\//g, '/src/server/metrics/'],
  [/\/src\/admin\/watch\/watching\.ts/g, '/src/server/watch/watching.ts'],
  [/\/src\/(?:cluster|replication)\//g, '/src/multiraft/'],
]

/** What the tables import is found from where they lie, so that a copy of them beside the released sources uses those. */
export async function bothBuilds(release: Release): Promise<BothBuilds> {
  const beside = path.dirname(releasedSources(release))
  const copy = mkdtempSync(path.join(beside, 'formats-'))
  try {
    const tables = path.join(copy, 'released', 'formats')
    cpSync(path.join(import.meta.dirname, 'formats'), tables, { recursive: true })
    const replacements = replacementsFor(release)
    for (const name of readdirSync(tables)) findReleased(path.join(tables, name), replacements)
    const loaded: unknown = await import(pathToFileURL(path.join(tables, 'all.ts')).href)
    return { today, released: loaded as Tables }
  } finally {
    rmSync(copy, { recursive: true })
  }
}

function replacementsFor(release: Release): Replacements {
  if (release === FIRST_RELEASE) return [...RENAMED, ...MOVED]
  return release === RELEASE_0_2 ? RENAMED : []
}

function findReleased(table: string, replacements: Replacements): void {
  let text = readFileSync(table, 'utf8')
  for (const [today, released] of replacements) text = text.replace(today, released)
  writeFileSync(table, text)
}
