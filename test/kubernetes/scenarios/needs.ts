// Installs what scenarios with pods need besides the control plane.

import { tryInstall } from '../../../harness/install/provide.ts'
import { installImageTools } from '../../image/base.ts'
import { buildImageStore } from '../kubelet/image-store.ts'
import { installContainerPrograms } from '../kubelet/install.ts'
import { currentImage, type PodImage } from './images.ts'

/** Installs the container tools and builds the images. Returns undefined on success, or the reason for the failure. */
export async function installPodDependencies(
  images: readonly (() => Promise<PodImage>)[] = [currentImage],
): Promise<string | undefined> {
  const why = (await installImageTools()) ?? (await installContainerPrograms()) ?? (await tryInstall('confluent'))
  if (why !== undefined) return why
  const archives: string[] = []
  for (const image of images) archives.push((await image()).archive)
  await buildImageStore(archives)
  return undefined
}
