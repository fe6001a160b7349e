// The oldest version of Node that Chronik runs on. An older Node must be able to load this file.

export const NODE_MAJOR_MIN = 26

/** Undefined if this Node is new enough. */
export function olderNodeMessage(): string | undefined {
  if (Number.parseInt(process.versions.node) >= NODE_MAJOR_MIN) return undefined
  return `chronik: needs Node ${NODE_MAJOR_MIN} or newer; this is ${process.version} (${process.execPath})`
}
