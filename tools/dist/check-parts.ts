// Checks the third-party parts of a release: that its Node has every security fix, and that each platform's Node and
// packages can be downloaded and match their checksums. The release workflow runs it, before anything is published.
//
//   --node-downloads URL   Node's download site, https://nodejs.org/dist; without it, the check fails
//
// It prints each problem, and exits with 1 if there is any.

import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { exitOnUsageError, parseProgramArguments } from '../../harness/command-line.ts'
import { Failure } from '#foundation/base/failure.ts'
import { installedComponents, readLock } from './components.ts'
import { Downloads } from './downloads.ts'
import { NODE_DOWNLOADS_OPTION, NodeDownloads } from './node-downloads.ts'
import { securityProblemOf } from './node-security.ts'
import { NODE_VERSION, PLATFORMS } from './platforms.ts'
import { fetchNode } from './shipped-node.ts'

/** Prints the `Failure` of `check`, if any, after `consequence`. */
async function report(consequence: string, check: () => Promise<void>): Promise<void> {
  try {
    await check()
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    console.log(`${consequence}: ${error.message}`)
    process.exitCode = 1
  }
}

const { values } = parseProgramArguments(import.meta.filename, { options: { 'node-downloads': { type: 'string' } } })
const url = values['node-downloads']
const nodeDownloads = url === undefined ? undefined : exitOnUsageError(() => new NodeDownloads(url))
const lock = readLock()

await report(`Node ${NODE_VERSION} may not be shipped`, async () => {
  if (nodeDownloads === undefined) throw new Failure(`its security releases are unknown; add ${NODE_DOWNLOADS_OPTION}`)
  const problem = securityProblemOf(NODE_VERSION, await nodeDownloads.releases(), Date.now())
  if (problem !== undefined) throw new Failure(problem)
})

// The cache of earlier builds would hide a package that the registry no longer has.
const cache = mkdtempSync(path.join(tmpdir(), 'chronik-parts-'))
process.on('exit', () => rmSync(cache, { recursive: true, force: true }))
const downloads = new Downloads(cache)
for (const platform of PLATFORMS) {
  await report(`The archive for ${platform.name} can't be built`, async () => {
    await downloads.fetch(installedComponents(lock, platform))
    await fetchNode(platform, { downloads, nodeDownloads })
  })
}
