// The builds of the product that the nodes of a seed may run: today's, and a released one, whose sources are imported beside it.

import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { Chronik } from '../../../src/server/chronik.ts'
import type { ChronikOptions } from '../../../src/server/options.ts'
import { releasedSources } from '../../../harness/released/checkout.ts'
import type { Release, ReleasedVersion } from '../../../harness/released/releases.ts'

export type Build = 'today' | 'released'
/** How many builds a seed's nodes run. A version means two: today's and that release. */
export type BuildCount = 'one' | 'two' | ReleasedVersion

/** What the simulation asks of a node, whichever build it runs. */
export type RunningNode = Pick<Chronik, 'admin' | 'losses' | 'stop'> &
  /** Not every release has these. */
  Partial<Pick<Chronik, 'leave' | 'registry' | 'tiers'>>
export interface Product {
  start(options: ChronikOptions): Promise<RunningNode>
}
export type Products = Readonly<Partial<Record<Build, Product>>>

/** The released build is loaded only where a seed needs it: that takes each process a while. */
export async function loadProducts(release: Release | undefined): Promise<Products> {
  if (release === undefined) return { today: Chronik }
  const file = path.join(releasedSources(release), 'server', 'chronik.ts')
  const released = (await import(pathToFileURL(file).href)) as { readonly Chronik: Product }
  return { today: Chronik, released: released.Chronik }
}
