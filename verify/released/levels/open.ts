// Opens a fixture of `level-fixtures/` in a simulated cluster. A fixture is one node's packed disk (`host-files.ts`), or a folder of them.

import { readFileSync } from 'node:fs'
import path from 'node:path'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'
import { unpackSimHostDisk } from '../host-files.ts'

export const readLevelFixture = (name: string): Buffer =>
  readFileSync(path.join(import.meta.dirname, '../level-fixtures', name))

export interface LevelFixtureOptions extends SimClusterOptions {
  /** The simulated time at which the nodes start. It must not be earlier than the fixture's end. */
  readonly startMs?: number
}

/** A cluster of one node, unless `nodes` says otherwise, that is off and has empty disks. */
export async function laterCluster({ startMs = 60_000, ...options }: LevelFixtureOptions): Promise<SimCluster> {
  // The writers had the seed 1, whose random ids a new topic or cluster must not repeat.
  const cluster = SimCluster.off({ nodes: 1, seed: 2, bounds: { storage: { journalFileBytes: 1 << 20 } }, ...options })
  await cluster.pass(startMs)
  return cluster
}

export function unpackLevelFixture(cluster: SimCluster, id: number, name: string): void {
  unpackSimHostDisk(cluster.host(id), readLevelFixture(name))
  // A fixture holds no empty folders.
  cluster.host(id).files.makeDirectory('/data/logs')
}

/** A cluster that is off, and has the fixture's disks. */
export async function clusterWithFixture(name: string, options: LevelFixtureOptions = {}): Promise<SimCluster> {
  const cluster = await laterCluster(options)
  for (const id of cluster.ids) unpackLevelFixture(cluster, id, cluster.ids.length === 1 ? name : `${name}/node-${id}`)
  return cluster
}

/** Resolves when the nodes have migrated the fixture, and serve. */
export async function openLevelFixture(name: string, options: LevelFixtureOptions = {}): Promise<SimCluster> {
  const cluster = await clusterWithFixture(name, options)
  await cluster.boot(...cluster.ids)
  return cluster
}
