// `npm run complete-lock`: completes package-lock.json after `npm install`. npm omits a platform's optional package if it is
// unavailable at that moment, and `npm ci` then rejects the lock file on every machine. The missing entries are derived from the
// package that depends on them, without a checksum.

import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

interface LockEntry {
  readonly version?: string
  readonly license?: string
  readonly dev?: boolean
  readonly engines?: unknown
  readonly optionalDependencies?: Readonly<Record<string, string>>
}

export interface PackageLock {
  readonly packages: Readonly<Record<string, LockEntry>>
}

/** Returns the optional dependencies that have no lock entry, each with its exact version and its dependent. */
export function missingFromLock(
  lock: PackageLock,
): { readonly name: string; readonly version: string; readonly from: LockEntry }[] {
  return Object.values(lock.packages).flatMap((from) =>
    Object.entries(from.optionalDependencies ?? {})
      .filter(([name]) => lock.packages[`node_modules/${name}`] === undefined)
      .map(([name, version]) => ({ name, version, from })),
  )
}

export function completeLock(lock: PackageLock): PackageLock {
  const packages: Record<string, unknown> = { ...lock.packages }
  for (const { name, version, from } of missingFromLock(lock)) {
    packages[`node_modules/${name}`] = {
      version,
      ...platformOf(name),
      ...(from.dev === true ? { dev: true } : {}),
      ...(from.license === undefined ? {} : { license: from.license }),
      optional: true,
      ...(from.engines === undefined ? {} : { engines: from.engines }),
    }
  }
  const sorted = Object.entries(packages).toSorted(([a], [b]) => (a < b ? -1 : 1))
  return { ...lock, packages: Object.fromEntries(sorted) as PackageLock['packages'] }
}

/** Parses a platform package's name, `…-<os>-<cpu>-<libc>`, in which the libc part is optional. */
function platformOf(name: string): { os: string[]; cpu: string[]; libc?: string[] } {
  const match = /(android|darwin|freebsd|linux|openharmony|win32)-(\w+)(?:-(\w+))?$/.exec(name)
  const [, os, cpu, variant = ''] = match ?? []
  if (os === undefined || cpu === undefined) throw new Error(`${name} names no platform`)
  if (os !== 'linux') return { os: [os], cpu: [cpu] }
  const libc = variant.startsWith('musl') ? ['musl'] : variant.startsWith('gnu') ? ['glibc'] : undefined
  return { os: [os], cpu: [cpu], ...(libc === undefined ? {} : { libc }) }
}

if (import.meta.main) {
  const path = join(import.meta.dirname, '..', 'package-lock.json')
  const lock = JSON.parse(readFileSync(path, 'utf8')) as PackageLock
  writeFileSync(path, `${JSON.stringify(completeLock(lock), null, 2)}\n`)
}
