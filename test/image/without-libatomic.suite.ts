// Builds the image from a base that has neither libatomic nor apt (decision 0230). It needs what `npm run image` needs.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { reportNotRunnable, whyNoNamespaces } from '../../harness/not-runnable.ts'
import { VERSION } from '#foundation/base/version.ts'
import { installImageTools } from './base.ts'
import { buildah, inContainer } from './buildah.ts'
import { buildImage } from './root.ts'
import { repositoryRoot } from './source.ts'

const why = whyNoNamespaces() ?? (await installImageTools())
if (why !== undefined) process.exit(reportNotRunnable(why))

test('a build that cannot get libatomic makes an image that runs on Node 24', async (context) => {
  const image = await buildImage(repositoryRoot, { hasLibatomic: false })
  context.after(() => buildah('rmi', image))
  await inContainer(image, async (container) => {
    const versionOf = (program: string) => buildah('run', '--isolation', 'chroot', container, program, '--version')
    assert.match(await versionOf('node'), /^v24\./)
    assert.equal(await versionOf('chronik'), VERSION)
  })
})
