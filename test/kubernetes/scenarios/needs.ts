// What scenarios with pods need beside the control plane.

import { provide } from '../../../harness/install/provide.ts'
import { provideImageTools } from '../../image/base.ts'
import { imageStore } from '../kubelet/image-store.ts'
import { installContainerPrograms } from '../kubelet/install.ts'
import { todaysImage, type PodImage } from './images.ts'

/** Returns undefined when it is there, else why it can't be. */
export async function provideMachines(
  images: readonly (() => Promise<PodImage>)[] = [todaysImage],
): Promise<string | undefined> {
  const why = (await provideImageTools()) ?? (await installContainerPrograms()) ?? (await provide('confluent'))
  if (why !== undefined) return why
  const archives: string[] = []
  for (const image of images) archives.push((await image()).archive)
  await imageStore(archives)
  return undefined
}
