// The oldest version of Node that Chronik runs on. An older Node must be able to load this file.

/** The first version with `parsePKCS12`. */
const NODE_MIN = { major: 26, minor: 10 }

/** Undefined if this Node is new enough. */
export function olderNodeMessage(): string | undefined {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
  if ((major - NODE_MIN.major || minor - NODE_MIN.minor) >= 0) return undefined
  return `chronik: needs Node ${NODE_MIN.major}.${NODE_MIN.minor} or newer; this is ${process.version} (${process.execPath})`
}
