// The builds that simulated nodes can run: the current one, and the last release, whose sources are imported alongside it.

import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Chronik } from '#node/server/chronik.ts'
import type { ChronikOptions } from '#node/server/options.ts'
import { releasedSources } from '../../../harness/released/checkout.ts'
import type { Plan } from './plan.ts'

export type Build = 'today' | 'released'
/** How many builds a seed's nodes run. */
export type BuildMix = 'one' | 'two'

/** The interface that the simulation needs from a node of either build. */
export type RunningNode = Pick<Chronik, 'admin' | 'losses' | 'stop' | 'leave' | 'queues' | 'registry' | 'tiers'>
export interface ServerBuild {
  start(options: ChronikOptions): Promise<RunningNode>
}
export type ServerBuilds = Readonly<Partial<Record<Build, ServerBuild>>>

/** Loads the released build only if the seed needs it, because the import is slow in each process. */
export async function loadServerBuilds({ builds }: Plan): Promise<ServerBuilds> {
  if (builds === undefined) return { today: Chronik }
  const file = path.join(releasedSources(), 'node/server/chronik.ts')
  const released = (await import(pathToFileURL(file).href)) as { readonly Chronik: ServerBuild }
  return { today: Chronik, released: released.Chronik }
}

/**
 * Returns today's class or function, and the release's own if the seed runs it. A checker that patches a class or tests `instanceof` sees
 * the nodes of a mixed cluster only through both. The module is loaded synchronously, because features are created that way.
 */
export function inEachBuild<T extends { readonly name: string }>({ builds }: Plan, today: T, source: string): T[] {
  if (builds === undefined) return [today]
  const file = path.join(releasedSources(), source)
  const released = (createRequire(import.meta.url)(file) as Record<string, T>)[today.name]
  if (released === undefined) throw new Error(`${file} does not export ${today.name}`)
  return [today, released]
}
