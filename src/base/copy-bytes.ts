// Copies bytes into a buffer, skipping the copy if they were received directly into it.

/** Copies `bytes` to offset `at` of `target`, unless they are already a view of exactly that range. */
export function copyBytesUnlessInPlace(target: Uint8Array, at: number, bytes: Uint8Array): void {
  const areThere = bytes.byteOffset === target.byteOffset + at && bytes.buffer === target.buffer
  if (!areThere) target.set(bytes, at)
}
