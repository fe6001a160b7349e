// The limits on schemas and on the work that they cause.

export const SCHEMA_LIMITS = {
  /** UTF-8 bytes of one schema. */
  textBytesMax: 1024 * 1024,
  /** Direct and indirect references of one schema. */
  referencesMax: 500,
  /** UTF-8 bytes of one schema and all its references. */
  closureBytesMax: 8 * 1024 * 1024,
  /** Nested JSON objects and arrays, or nested Protobuf braces. */
  depthMax: 200,
  /** Differences reported by one check. */
  differencesMax: 50,
  /** Comparisons of one pair of schemas. Unlike the timeout, this gives the same result on every machine. */
  stepsMax: 2_000_000,
  /** Time for one parse or check, excluding its time in the queue. */
  timeoutMs: 10_000,
  /** Including garbage that is not collected yet. */
  heapMegabytesMax: 512,
  /** Requests that wait for the worker thread, and the characters of their schemas. */
  queueLengthMax: 1000,
  queueCharactersMax: 64 * 1024 * 1024,
  /** The worker thread ends after this time without work. */
  idleMs: 30_000,
} as const
