// The disk of one node is lost for good: its claim is made anew, and the node takes part again once it is told which directory is gone
// (docs/operations/kubernetes.md, "A lost disk").

import { release } from './installation.ts'
import { lostDirectory } from './lost-directory.ts'
import type { Shaking } from './shaking.ts'

export const volumeLost: Shaking = {
  name: 'volume-lost',
  about: 'the volume of one node is deleted, and it begins on a new one as documented',
  async round(installation, number) {
    const pod = `${release}-${number % 3}`
    await installation.shake('a volume lost', async () => {
      await installation.kubectl(['delete', 'pvc', `data-${pod}`, '--wait=false'])
      await installation.deletePods([pod])
      const directory = await lostDirectory(installation, pod)
      await installation.tell({ lostDirectories: [directory] })
      await installation.deletePods([pod]) // it would start again by itself, but after a pause
      const other = `${release}-${(number + 1) % 3}`
      await installation.kubectl(['exec', other, '--', 'chronik', 'cluster', 'wait'])
      await installation.untilReady()
    })
  },
}
