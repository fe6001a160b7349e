// Limits on records that go through the HTTP API. They are apart from the operations, so that using them loads no
// schemas.

export const PRODUCE_RECORDS_MAX = 1_000
export const EVENT_LINES_MAX = 10_000
/** The size of a produce request's body. It holds a record of 12 MB in base64. */
export const PRODUCE_BODY_BYTES_MAX = 16 * 1024 * 1024
/** The maximum number of JSON values in a request body, because parsing and validating them blocks the event loop. */
export const BODY_VALUES_MAX = 50_000
