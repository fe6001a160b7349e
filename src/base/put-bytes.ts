// Gathers bytes that may have arrived in their place.

/** Copies the bytes to `at` of the target, unless they are a view of just that place. */
export function putBytes(target: Uint8Array, at: number, bytes: Uint8Array): void {
  const areThere = bytes.byteOffset === target.byteOffset + at && bytes.buffer === target.buffer
  if (!areThere) target.set(bytes, at)
}
