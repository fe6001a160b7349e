// The cluster grows and shrinks under load, by the steps in docs/operations/kubernetes.md. The pods that stay must not restart.

import assert from 'node:assert/strict'
import { waitFor } from '../../../harness/wait.ts'
import type { ClusterStatus } from '#node/admin/cluster-status.ts'
import { lastReleaseImage, currentImage } from './images.ts'
import { type ChartInstallationFixture, helmReleaseName, topic } from './installation.ts'
import type { DisruptionScenario } from './shaking.ts'
import { switchToImage } from './upgrade.ts'

/** Chart values that let pods share a machine, because there are only three. */
export const sharedMachineHelmValues = {
  spread: { machines: 'preferred' },
  resources: { requests: { cpu: '100m', memory: '512Mi' } },
}

export const scalingScenario: DisruptionScenario = {
  name: 'scaling',
  about: '1 → 3 → 5 → 3 → 5 nodes, then two pods are dropped without a removal: no produce fails',
  // Shorten the controlled shutdown. Otherwise a pod that is removed while it still holds replicas would not exit.
  values: { ...sharedMachineHelmValues, nodes: 1, config: { 'chronik.stop.wait.ms': 5_000 } },
  async round(installation, number) {
    if (number === 0) for (const nodes of [3, 5]) await scaleUp(installation, nodes)
    await scaleDown(installation, 3)
    await scaleUp(installation, 5)
    await installation.shake('two pods dropped and brought back', () => dropPods(installation))
  },
}

export const scalingAfterUpgradeScenario: DisruptionScenario = {
  name: 'upgrade-and-scale',
  about: 'a single node of the last release, installed by its own chart, is upgraded and scaled',
  images: [lastReleaseImage, currentImage],
  values: { ...sharedMachineHelmValues, nodes: 1 },
  async round(installation, number) {
    if (number === 0) {
      await switchToImage(installation, currentImage)
      await installation.chronik('cluster upgrade')
    }
    if ((await installation.pods()).length > 3) await scaleDown(installation, 3)
    await scaleUp(installation, (await installation.pods()).length + 2)
  },
}

export function scaleUp(installation: ChartInstallationFixture, nodes: number): Promise<void> {
  return scale(installation, nodes, async () => {
    await installation.change({ nodes })
    await installation.chronik(`topic alter ${topic} --replication-factor 3`)
    await installation.chronik('cluster reassignments --wait')
    await installation.chronik('cluster balance --execute')
  })
}

export function scaleDown(installation: ChartInstallationFixture, nodes: number): Promise<void> {
  return scale(installation, nodes, async () => {
    await assert.rejects(installation.tell({ nodes }), /still a member/)
    const byPod = Map.groupBy(await listClusterMembers(installation), ({ pod }) => pod)
    for (const { metadata } of (await installation.pods()).slice(nodes)) {
      const [first, ...shards] = byPod.get(metadata.name) ?? []
      const scope = shards.length > 0 ? ' --machine' : ''
      await installation.chronik(`cluster remove ${first?.nodeId}${scope} --yes`)
      await installation.kubectl(['wait', '--for=condition=Ready=false', `pod/${metadata.name}`])
    }
    await installation.change({ nodes })
    await untilPods(installation, nodes)
  })
}

export async function listClusterMembers(installation: ChartInstallationFixture) {
  const { nodes } = JSON.parse(await installation.chronik('cluster status --json')) as ClusterStatus
  return nodes.map((node) => ({ ...node, pod: node.raft?.split('.')[0] }))
}

async function scale(installation: ChartInstallationFixture, nodes: number, steps: () => Promise<void>): Promise<void> {
  const containers = async () =>
    (await installation.pods()).map(({ metadata, status }) => ({
      name: metadata.name,
      uid: metadata.uid,
      restarts: status.containerStatuses?.[0]?.restartCount,
    }))
  const before = await containers()
  await installation.shake(`${before.length} → ${nodes} pods`, steps)
  const after = await containers()
  assert.deepEqual(after.slice(0, before.length), before.slice(0, nodes), 'a pod was restarted')
  const found = await listClusterMembers(installation)
  assert.deepEqual(new Set(found.map(({ pod }) => pod)), new Set(after.map(({ name }) => name)))
  assert.deepEqual(
    found.filter(({ replicas }) => replicas === 0),
    [],
  )
}

/** Scales the StatefulSet down without draining the nodes first, as can happen under Argo CD. */
async function dropPods(installation: ChartInstallationFixture): Promise<void> {
  const ids = async () => (await listClusterMembers(installation)).map(({ nodeId }) => nodeId)
  const before = await ids()
  await installation.kubectl(['scale', `statefulset/${helmReleaseName}`, '--replicas=3'])
  await untilPods(installation, 3)
  await installation.tell({ nodes: 5 }, ['--wait', '--force-conflicts'])
  await installation.chronik('cluster wait')
  assert.deepEqual(await ids(), before)
}

async function untilPods(installation: ChartInstallationFixture, count: number): Promise<void> {
  await waitFor(`${count} pods`, 60_000, async () => (await installation.pods()).length === count || undefined)
}
