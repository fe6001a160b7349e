// A machine loses power under load and may never return. After the steps in Kubernetes' documentation, the node restarts on a spare
// machine: with its volume if that is attachable, or on an empty disk if the volume was local.

import { waitFor } from '../../../harness/wait.ts'
import type { Kubelet } from '../kubelet/kubelet.ts'
import type { NodeObject } from '../plane/objects.ts'
import type { KubeTestCluster } from '../plane/plane.ts'
import type { Scenario } from '../scenario.ts'
import type { Pod } from './container-logs.ts'
import { currentImage } from './images.ts'
import { ChartInstallationFixture } from './installation.ts'
import { waitForLostDirectoryId } from './lost-directory.ts'
import { installPodDependencies } from './needs.ts'

const limitMs = 240_000
/** One spare machine in addition to the three that run nodes. */
const plane = { kubelets: true, zones: ['zone-a', 'zone-b', 'zone-c', 'zone-c'] }
const gone = 'node.kubernetes.io/out-of-service'

export const machineLostScenario: Scenario = {
  name: 'machine-lost',
  about: 'a machine loses its power; its node goes on elsewhere, with its volume',
  plane,
  prepare: () => installPodDependencies(),
  async run(stage) {
    const storage = { className: 'attached' }
    const installation = await ChartInstallationFixture.begin(stage, [await currentImage()], { storage })
    for (let round = 0; round < stage.repeat; round++) {
      const { pod, kubelet } = await victim(installation, round)
      const { name } = kubelet.machine
      await installation.shake('a machine lost', async () => {
        await powerOff(kubelet)
        await untilLost(stage.plane, name)
        await stage.plane.kubectl(['taint', 'node', name, `${gone}=nodeshutdown:NoExecute`])
        await untilReplaced(installation, pod)
        await installation.untilReady()
      })
      await kubelet.machine.become('running')
      await kubelet.boot()
      await stage.plane.kubectl(['taint', 'node', name, `${gone}-`])
    }
    await installation.judge()
  },
}

export const diskLostScenario: Scenario = {
  name: 'disk-lost',
  about: 'a machine is lost with the disk in it; its node begins again on an empty one',
  plane,
  prepare: () => installPodDependencies(),
  async run(stage) {
    const installation = await ChartInstallationFixture.begin(stage, [await currentImage()])
    const { pod, kubelet } = await victim(installation, 0)
    const { name } = pod.metadata
    await installation.shake('a machine lost with its disk', async () => {
      await powerOff(kubelet)
      await stage.plane.kubectl(['delete', 'node', kubelet.machine.name])
      await stage.plane.kubectl(['delete', 'pvc', `data-${name}`, '--wait=false'])
      await stage.plane.kubectl(['delete', 'pod', name, '--force', '--grace-period=0'])
      await untilReplaced(installation, pod)
      const directory = await waitForLostDirectoryId(installation, name)
      stage.say(`${name} asks for the directory ${directory}`)
      await installation.tell({ lostDirectories: [directory] })
      await installation.deletePods([name]) // deleting the pod restarts it without waiting for the crash loop backoff
      await installation.untilReady()
    })
    await installation.judge()
  },
}

/** Picks a pod on a machine without clients, a different one in each round. */
async function victim(installation: ChartInstallationFixture, round: number): Promise<{ pod: Pod; kubelet: Kubelet }> {
  const [, ...others] = installation.kubelets
  const candidates = (await installation.pods()).flatMap((pod) => {
    const kubelet = others.find(({ machine }) => machine.name === pod.spec.nodeName)
    return kubelet === undefined ? [] : [{ pod, kubelet }]
  })
  const chosen = candidates[round % candidates.length]
  if (chosen === undefined) throw new Error('all nodes are on the first machine')
  return chosen
}

async function powerOff(kubelet: Kubelet): Promise<void> {
  await kubelet.machine.become('off')
  await kubelet.stop()
}

async function untilLost({ api }: KubeTestCluster, machine: string): Promise<void> {
  await waitFor(`${machine} to count as lost`, limitMs, async () => {
    const { status } = await api.get<NodeObject>(`/api/v1/nodes/${machine}`)
    const ready = status?.conditions?.find(({ type }) => type === 'Ready')
    return ready?.status !== 'True'
  })
}

async function untilReplaced(installation: ChartInstallationFixture, { metadata }: Pod): Promise<void> {
  await waitFor(`another ${metadata.name}`, limitMs, async () => {
    const pods = await installation.pods()
    const same = pods.find((pod) => pod.metadata.name === metadata.name)
    return same !== undefined && same.metadata.uid !== metadata.uid
  })
}
