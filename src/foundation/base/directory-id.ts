// The id of a data directory (law R6 in docs/laws.md) and of its replacements. A node's first directory has a random
// id, which permanently identifies the voter in Raft groups. A directory that replaces a lost one keeps that id,
// increments the generation and appends its own random id: `F5cW…`, then `F5cW…+1.q0Xe…`, then `F5cW…+2.9aLm…`.

/** Returns the original directory id, by which Raft groups identify the voter. */
export function originalDirectoryId(directoryId: string): string {
  const at = directoryId.indexOf('+')
  return at < 0 ? directoryId : directoryId.slice(0, at)
}

/** How many directories were lost before this one. */
export function directoryGeneration(directoryId: string): number {
  const at = directoryId.indexOf('+')
  return at < 0 ? 0 : Number.parseInt(directoryId.slice(at + 1), 10)
}

/** Returns the id of the directory that replaces `lost`. `own` is the random id generated for the new directory. */
export function successorDirectoryId(lost: string, own: string): string {
  return `${originalDirectoryId(lost)}+${directoryGeneration(lost) + 1}.${own}`
}

/** The random id that the directory was created with, which no other directory has. */
export const ownDirectoryId = (directoryId: string): string => directoryId.slice(directoryId.indexOf('.') + 1)

/** Whether an operator's `name` means this directory: it is the whole id, or the directory's own part. */
export const namesDirectory = (name: string, directoryId: string): boolean =>
  name === directoryId || name === ownDirectoryId(directoryId)

export function isSuccessorDirectoryId(directoryId: string, own: string): boolean {
  return /^[^+]+\+[1-9]\d{0,8}\.[^+.]+$/.test(directoryId) && directoryId.endsWith(`.${own}`)
}
