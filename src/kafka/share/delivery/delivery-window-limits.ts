// The fixed limits of a share partition's state machine (`delivery-window.ts`). `delivery-rules.ts` has the
// configurable ones, such as `locksMax`, the number of unfinished records at which no new record is delivered.

/** How far one record batch may exceed `locksMax`. A larger batch is acquired in parts. */
export const OVERSHOOT_MAX = 10_000

/** While both are available, up to this many retries take turns with as many new records. */
export const RETRIES_PER_TURN = 100

/**
 * Once this many failed records wait to be written to the dead-letter topic, the error messages of further ones are
 * truncated. That bounds the state while none can be written.
 */
export const SHORT_ERRORS = { fromCount: 2000, bytesMax: 100 }

/** A record keeps the start of its error through its back-off, unless this many others are in theirs already. */
export const RETRY_ERRORS = { countMax: 1000, bytesMax: 256 }
