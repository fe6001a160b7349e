// Producers fill small file systems on all nodes, and each remedy of the runbook (ChronikDiskFull) is applied: first on the running
// cluster, then after all nodes were killed and started again while full.

import { mkdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { withClusterAt } from '../../../src/chaos/clients/addresses.ts'
import { scrapeNodeMetrics } from '../../../src/chaos/scrape.ts'
import { DiskFullDrill, DISK_FULL_REMEDIES } from '../../../src/server/testing/disk-full-drill.ts'
import type { FailureTestBench } from '../bench.ts'
import type { Scenario } from '../scenario.ts'

const MIB = 1024 * 1024
const DISK_MIB = 400
/** The size of the removable `damaged.1` data and of a disk enlargement, in MiB. */
const EXTRA_MIB = 48

export const fullDisks: Scenario = {
  name: 'full-disks',
  what: 'fill all disks by producing, then apply each remedy of the runbook, without and with a restart',
  holds: 'the reserved disk space stays free, offset commits still succeed, and writes resume within 30 s',
  nodes: [3, 5],
  smallDisks: true,
  clientsTogether: ['chronik'],
  async run(bench) {
    await bench.open({ partitions: 1, replicationFactor: bench.options.nodes })
    if (bench.disks.size === 0) throw new Error('this scenario needs permission to mount a tmpfs')
    await withClusterAt(bench.env, bench.cluster.bootstrap(), async (client) => {
      let sizeMib = DISK_MIB
      const resize = async (): Promise<void> => {
        for (const disk of bench.disks.values()) await disk.resize(sizeMib)
      }
      const operator = new DiskFullDrill({
        client,
        recordBytes: 100_000,
        segmentBytes: 8 * MIB,
        deliveryTimeoutMs: 5_000,
        isFull: () => isFull(bench),
        onMachines: async (remedy) => {
          if (remedy === 'enlarge') {
            sizeMib += EXTRA_MIB
            return resize()
          }
          for (const folder of damagedFolders(bench)) rmSync(folder, { recursive: true })
        },
      })
      for (const restarts of [false, true]) {
        await resize()
        for (const folder of damagedFolders(bench)) {
          mkdirSync(folder)
          writeFileSync(path.join(folder, 'set-aside'), Buffer.alloc(EXTRA_MIB * MIB))
        }
        await applyEach(bench, operator, { restarts, sizeMib: () => sizeMib })
        await operator.deleteFilled()
      }
      await operator.checkNothingLost()
    })
  },
}

async function applyEach(
  bench: FailureTestBench,
  operator: DiskFullDrill,
  { restarts, sizeMib }: { readonly restarts: boolean; readonly sizeMib: () => number },
): Promise<void> {
  const { cluster } = bench
  for (const remedy of DISK_FULL_REMEDIES) {
    await operator.fill()
    const freeMib = cluster.ids.map((id) => {
      const { bavail, bsize } = statfsSync(cluster.dataOf(id))
      return Math.round((bavail * bsize) / MIB)
    })
    bench.say(`full with ${freeMib.join(', ')} of ${sizeMib()} MiB free`)
    // At least an eighth of each disk must stay free: the reserve is a quarter of the disk, and followers may use half of it.
    if (Math.min(...freeMib) < sizeMib() / 8) bench.problem('the reserve was used up')
    if (restarts) {
      await Promise.all(cluster.ids.map((id) => cluster.kill(id)))
      await Promise.all(cluster.ids.map((id) => cluster.start(id)))
      await operator.topUp()
    }
    await operator.commitOffset()
    const name = `writes resume: ${remedy}${restarts ? ', after a restart' : ''}`
    bench.figures.add(name, await operator.apply(remedy))
  }
}

const damagedFolders = ({ cluster }: FailureTestBench): string[] =>
  cluster.ids.map((id) => path.join(cluster.dataOf(id), 'damaged.1'))

async function isFull({ cluster }: FailureTestBench): Promise<boolean> {
  const samples = await scrapeNodeMetrics(cluster.http)
  const full = samples.filter(({ values }) => values['chronik_storage_full'] === 1)
  return full.length * 2 > cluster.ids.length
}
