// The data directory of an embedded node that is given none.

import type { CleanupStack } from '../cleanup-stack.ts'

/** A temporary data directory, which is deleted when the node stops. */
export async function ownDirectory(closing: CleanupStack): Promise<string> {
  const { temporaryDirectory } = await import('#foundation/env/node/files/temporary-directory.ts')
  const directory = await temporaryDirectory()
  closing.add('temporary directory', () => directory.remove())
  return directory.path
}
