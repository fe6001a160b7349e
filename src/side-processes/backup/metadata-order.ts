// Tells a lagging node's metadata from that of a cluster whose metadata was rolled back. Both are older than what the
// backup has. But a node that lags for long refuses requests, so only a rollback lasts.

export const ROLLED_BACK_AFTER_MS = 30_000

export class MetadataOrder {
  /** Since when every response has been older, on the monotonic clock. */
  #olderSinceMs: number | undefined

  replaces({ offset, known }: { readonly offset: number; readonly known: number }, nowMs: number): boolean {
    const isCurrent = offset >= known || nowMs - (this.#olderSinceMs ??= nowMs) >= ROLLED_BACK_AFTER_MS
    if (isCurrent) this.#olderSinceMs = undefined
    return isCurrent && offset !== known
  }

  /** A failed read proves nothing about the time before it. */
  onFailure(): void {
    this.#olderSinceMs = undefined
  }
}
