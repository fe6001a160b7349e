// Finds a source file in the tree of any version. Up to 0.6.0, the modules lie directly in `src`, and a file has a
// *flat path* such as `raft/raft.ts`. Later versions group the modules into areas, as in `log/raft/raft.ts`.

import { existsSync, globSync, readdirSync } from 'node:fs'
import path from 'node:path'

/** The folders that have been divided, each with a glob of the folders that now hold its files. */
const DIVIDED: Readonly<Record<string, string>> = {
  'base/config/': 'foundation/base/config',
  'backup/': 'side-processes/cluster-reader',
  'chaos/': 'commands/testbed',
  'cli/cluster-file/': 'commands/{cluster-file,cli/apply}',
  'cli/kafka-tools/': 'commands/kafka-tools',
  'cli/': 'commands/cli-common',
  'security/': 'foundation/security',
  'foundation/security/': 'foundation/security',
}

/** Returns the absolute path of a file or module in the `src` folder `sources`, or undefined if that version lacks it. */
export function findSource(sources: string, flatPath: string): string | undefined {
  const unmoved = ['', ...readdirSync(sources)].map((area) => path.join(sources, area, flatPath)).find(existsSync)
  const successors = Object.entries(DIVIDED).find(([folder]) => flatPath.startsWith(folder))?.[1]
  if (unmoved !== undefined || successors === undefined) return unmoved
  const [found, namesake] = globSync(`${successors}/**/${path.basename(flatPath)}`, { cwd: sources })
  if (namesake !== undefined) throw new Error(`${flatPath} may have become ${found} or ${namesake}`)
  return found && path.join(sources, found)
}

/** Like `findSource`, but throws if the version lacks the file. */
export function sourceIn(sources: string, flatPath: string): string {
  const found = findSource(sources, flatPath)
  if (found === undefined) throw new Error(`${sources} has no ${flatPath}`)
  return found
}
