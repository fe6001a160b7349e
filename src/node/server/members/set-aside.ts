// Moves a removed node's data into a subdirectory, so that the machine can rejoin as a new node. Nothing is deleted.
// The member file, `members.json`, holds the node's id and its list of members.

import { type MemberFile, writeMemberFile } from '#log/peers/membership/member-file.ts'
import type { Env } from '#foundation/env/env.ts'

const LOCK_FILE = 'lock'
/** Matches Chronik's own entries. Only these are moved, because the directory may be the root of a volume. */
const NODE_DATA =
  /^((chronik|replaced|suspect|history)\.json|history\.progress|rolled-back|damaged\.\d+|checkpoint|journal|logs|key-index)([.-]\w+)?$/

/**
 * Moves the data aside and updates the member file last, so that the next start redoes an interrupted move. Fails with
 * DiskError.
 */
export async function setAsideNodeData(
  { disk, log }: Pick<Env, 'disk' | 'log'>,
  dataDir: string,
  file: MemberFile,
): Promise<MemberFile> {
  const lock = await disk.lock(`${dataDir}/${LOCK_FILE}`)
  try {
    const aside = `${dataDir}/removed.${file.nodeId}.${file.list.clusterId}`
    await disk.makeDirectory(aside)
    await disk.syncDirectory(dataDir)
    for (const { name } of await disk.list(dataDir)) {
      if (NODE_DATA.test(name)) {
        await disk.rename(`${dataDir}/${name}`, `${aside}/${name}`)
      }
    }
    await disk.syncDirectory(aside)
    await disk.syncDirectory(dataDir)
    const joining = { ...file, nodeId: null }
    await writeMemberFile(disk, dataDir, joining)
    log.warn('this node was removed from its cluster; its data is set aside, and it joins as a new node', {
      event: 'node',
      node: file.nodeId,
      setAside: aside,
    })
    return joining
  } finally {
    await lock.release()
  }
}
