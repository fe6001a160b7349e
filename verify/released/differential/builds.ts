// What the comparison uses of a build. Only this file knows the paths in a release's sources.

import { pathToFileURL } from 'node:url'
import { releasedSources } from '../../../harness/released/checkout.ts'
import { sourceIn } from '../../../harness/released/layout.ts'
import type { Release } from '../../../harness/released/releases.ts'
import { commands } from '#commands/cli/commands.ts'
import { runProgram } from '#commands/cli/program.ts'
import { createYesNoPrompt } from '#commands/cli-common/terminal/ask.ts'
import { NodeHttp } from '#foundation/env/node/http/node-http.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { simClusterOf } from '../released-sim-cluster.ts'

export const CURRENT_BUILD = { SimCluster, NodeHttp, commands, runProgram, createYesNoPrompt }

export type Build = typeof CURRENT_BUILD

/** The flat path of each export's module (harness/released/layout.ts). */
const RELEASED_MODULES: Readonly<Record<Exclude<keyof Build, 'SimCluster'>, string>> = {
  NodeHttp: 'env/node/http/node-http.ts',
  commands: 'cli/commands.ts',
  runProgram: 'cli/program.ts',
  createYesNoPrompt: 'cli/terminal/ask.ts',
}

export async function loadReleasedBuild(release: Release): Promise<Build> {
  const build: Record<string, unknown> = { SimCluster: await simClusterOf(release) }
  for (const [name, file] of Object.entries(RELEASED_MODULES)) {
    const url = pathToFileURL(sourceIn(releasedSources(release), file))
    build[name] = ((await import(url.href)) as Record<string, unknown>)[name]
    if (build[name] === undefined) throw new Error(`${file} of ${release.version} does not export ${name}`)
  }
  return build as Build
}
