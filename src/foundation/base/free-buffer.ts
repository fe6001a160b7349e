// Gives back the memory of a large buffer without waiting for the garbage collector.

/** Smaller buffers may be slices of a pool, and are collected soon enough. */
const FREED_BYTES_MIN = 1024 * 1024

/** The caller must own all of the view's buffer. Every view of it is empty afterwards. */
export function freeBuffer({ buffer }: Uint8Array): void {
  if (buffer instanceof ArrayBuffer && buffer.byteLength >= FREED_BYTES_MIN) buffer.transfer(0)
}
