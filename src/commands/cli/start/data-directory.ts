// Chooses the data directory of `chronik start`. The default of log.dirs is relative to the working directory, which a
// container's operator can change. The production image therefore names its volume in a variable.

import { Failure } from '#foundation/base/failure.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { findData, passRollbackTo } from '#node/server/storage/find-data.ts'

export interface DataDirectoryChoice {
  /** The absolute path that log.dirs or its default gives. */
  readonly configured: string
  /** The image's data directory. Undefined if log.dirs is set, or outside the image. */
  readonly ofImage: string | undefined
  readonly willReset: boolean
}

export interface DataDirectoryContext {
  readonly readText: (path: string) => Promise<string | undefined>
  readonly say: (text: string) => void
}

export async function chooseDataDirectory(
  { configured, ofImage, willReset }: DataDirectoryChoice,
  disk: Disk,
  { readText, say }: DataDirectoryContext,
): Promise<string> {
  const { directory, warnings } = await findData(disk, ofImage === undefined ? [configured] : [configured, ofImage])
  const isLasting = async (): Promise<boolean> =>
    isOnLastingVolume(configured, (await readText('/proc/self/mountinfo')) ?? '')
  const isElsewhere = directory !== undefined && directory !== configured
  if (willReset && isElsewhere && (directory !== ofImage || (await isLasting()))) {
    const advice = `To delete that data, add --data-dir ${quoteShellWord(directory)}`
    // A reset refuses any unknown entry of its directory, and this message says more about it.
    if (directory.startsWith(`${configured}/`)) {
      throw new Failure(`${configured} holds no data, but ${directory} does; nothing was deleted. ${advice}`)
    }
    say(`warning: --reset keeps the data in ${directory}, and the node starts empty in ${configured}. ${advice}`)
    return configured
  }
  for (const warning of warnings) say(`warning: ${warning}`)
  if (directory !== undefined) {
    await passRollbackTo(disk, directory, configured)
    return directory
  }
  if (ofImage === undefined || ofImage === configured) return configured
  if (!(await isLasting())) return ofImage
  say(`warning: the data goes to the volume of the working directory, and not to ${ofImage}; set log.dirs to choose`)
  return configured
}

/** Whether the path outlasts the container. Its operator may then have chosen the working directory for the data. */
function isOnLastingVolume(path: string, mountInfo: string): boolean {
  const [innermost] = mountInfo
    .split('\n')
    .map((line) => ({ line, mountPoint: (line.split(' ')[4] ?? '/').replaceAll('\\040', ' ') }))
    .filter(({ mountPoint }) => `${path}/`.startsWith(`${mountPoint}/`))
    .toSorted((a, b) => b.mountPoint.length - a.mountPoint.length)
  return innermost !== undefined && !/ - tmpfs |kubernetes\.io~empty-dir/.test(innermost.line)
}
