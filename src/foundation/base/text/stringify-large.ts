// JSON of values that may hold long strings, for processes with a memory limit.

/** Even a null replacer turns off the fast path of Node 26, which needs about twice the memory for a long string. */
export const stringifyLarge = (value: unknown): string => JSON.stringify(value, null)
