// The limits on schemas and on the work that they cause.

export const SCHEMA_LIMITS = {
  /** The maximum size of one schema, in UTF-8 bytes. */
  textBytesMax: 1024 * 1024,
  /** The maximum number of direct and indirect references of one schema. */
  referencesMax: 500,
  /** The maximum size of one schema and all its references, in UTF-8 bytes. */
  closureBytesMax: 8 * 1024 * 1024,
  /** The maximum nesting depth of JSON objects and arrays, or of Protobuf braces. */
  depthMax: 200,
  differencesMax: 50,
  /**
   * The maximum number of steps to compare one pair of schemas. Unlike the timeout, it gives the same result on every
   * machine.
   */
  stepsMax: 2_000_000,
  /** The timeout of one parse or check, excluding its time in the queue. */
  timeoutMs: 10_000,
  /** The worker thread's heap limit, including uncollected garbage. */
  heapMegabytesMax: 512,
  /**
   * The limits on the number of requests queued for the worker thread, and on the total characters of their schemas.
   */
  queueLengthMax: 1000,
  queueCharactersMax: 64 * 1024 * 1024,
  /** The worker thread ends after this time without work. */
  idleMs: 30_000,
} as const
