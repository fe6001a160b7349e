// One node loses its disk permanently. Its claim is recreated, and the node rejoins once it is configured with the lost directory's
// id (docs/operations/kubernetes.md, "A lost disk").

import { helmReleaseName } from './installation.ts'
import { waitForLostDirectoryId } from './lost-directory.ts'
import type { DisruptionScenario } from './shaking.ts'

export const volumeLostScenario: DisruptionScenario = {
  name: 'volume-lost',
  about: 'the volume of one node is deleted, and it begins on a new one as documented',
  async round(installation, number) {
    const pod = `${helmReleaseName}-${number % 3}`
    await installation.shake('a volume lost', async () => {
      await installation.kubectl(['delete', 'pvc', `data-${pod}`, '--wait=false'])
      await installation.deletePods([pod])
      const directory = await waitForLostDirectoryId(installation, pod)
      await installation.tell({ lostDirectories: [directory] })
      await installation.deletePods([pod]) // deleting the pod restarts it without waiting for the crash loop backoff
      const other = `${helmReleaseName}-${(number + 1) % 3}`
      await installation.kubectl(['exec', other, '--', 'chronik', 'cluster', 'wait'])
      await installation.untilReady()
    })
  },
}
