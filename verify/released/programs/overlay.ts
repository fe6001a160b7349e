// An overlay is a checkout of a release in which another build has replaced the product. The release's tests, their
// support code, its manual and its Kafka client stay as they were released.

import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { cachePath } from '../../../harness/paths.ts'
import { ENTRY_POINTS, isProduct } from './selection.ts'
import { isWithin, todaysPathOf } from './todays-paths.ts'

/**
 * The sources that become links into the build. Node resolves a module's imports from its real path, so all code behind
 * a link is the build's too.
 */
export const REPLACED_SOURCES = [
  'src/node/admin',
  'src/commands/cli',
  'src/commands/cli-common',
  'src/commands/cluster-file',
  'src/commands/kafka-tools',
  'src/clients/queue',
  'src/node/server',
  // The tests and the build must agree on the ports, the class of errors, the highest feature level and the version.
  'src/foundation/env',
  'src/foundation/base/failure.ts',
  'src/foundation/base/format-level.ts',
  'src/foundation/base/version.ts',
]

/** Turns the extracted release in `overlay` into an overlay of the built checkout `build`. */
export function replaceProduct(overlay: string, build: string): void {
  linkSources(overlay, build)
  allowAddedLines(overlay)
  for (const name of ['bin', 'dist', 'package.json'])
    cpSync(join(build, name), join(overlay, name), { recursive: true })
  // Make the command run the copied build, and keep the release's scripts from building over it.
  utimesSync(join(overlay, 'dist/.stamp'), new Date(), new Date())
  writeFileSync(join(overlay, 'tools/run.mjs'), '')
  symlinkSync(join(build, 'node_modules'), join(overlay, 'node_modules'))
  mkdirSync(cachePath(''), { recursive: true })
  symlinkSync(cachePath(''), join(overlay, '.cache'))
}

/** Gives the release's tests the fast-check of its own build `released`, because later major versions have another API. */
export function keepTestLibrary(overlay: string, released: string): void {
  mkdirSync(join(overlay, 'test/node_modules'))
  symlinkSync(join(released, 'node_modules/fast-check'), join(overlay, 'test/node_modules/fast-check'))
}

/** Wraps the function with which the release compares a command's output with its manual. */
function allowAddedLines(overlay: string): void {
  const file = join(overlay, 'harness/docs/manual-commands.ts')
  const original = file.replace(/\.ts$/, '-exact.ts')
  renameSync(file, original)
  writeFileSync(
    file,
    `import { allowingAddedLines } from ${JSON.stringify(import.meta.resolve('./additions.ts'))}
    import { matchesDocumentedOutput as matches } from ${JSON.stringify(original)}
    export * from ${JSON.stringify(original)}
    export const matchesDocumentedOutput = (shown, printed) => matches(allowingAddedLines(shown), printed)`,
  )
}

export function linkSources(overlay: string, build: string): void {
  for (const file of globSync('src/**/*.ts', { cwd: overlay }).filter(isProduct)) {
    const today = todaysPathOf(file)
    if (!isWithin(today, REPLACED_SOURCES)) continue
    // The build may itself be a release, with the earlier layout.
    const target = [today, file].map((path) => join(build, path)).find((path) => existsSync(path))
    if (target !== undefined) {
      rmSync(join(overlay, file))
      symlinkSync(target, join(overlay, file))
    } else if (isWithin(today, ENTRY_POINTS)) {
      throw new Error(`${build} has no ${today}: add its new path to harness/released/layout.ts`)
    }
  }
}
