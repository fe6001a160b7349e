// The name of a log's folder: `<topic>-<partition>.<incarnation>`. The journal records each log's folder name, so
// nothing derives it again, and the incarnation alone makes it unique.

import { FILE_NAME_BYTES_MAX } from '#foundation/env/disk.ts'

/** No topic name has this character, so a shortened name is never mistaken for that of another topic. */
const ELLIPSIS = '~'

/**
 * Returns `name`, with the end of the topic replaced by `~` if the name is too long for a file system. Topic names are
 * ASCII.
 */
export function fitLogFolderName(name: string): string {
  if (name.length <= FILE_NAME_BYTES_MAX) return name
  const suffix = ELLIPSIS + /(-\d{1,10})?\.\d+$/.exec(name)![0]
  return name.slice(0, FILE_NAME_BYTES_MAX - suffix.length) + suffix
}
