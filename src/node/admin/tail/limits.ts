// The fixed limits of tails, in a file of their own so that the manual can quote them.

/** A client must be able to send an id back, and a request's headers may have 128 KiB. */
export const TAIL_ID_LENGTH_MAX = 120_000
/** A position takes memory for each partition, so a tail counts once more for every so many. */
export const PARTITIONS_PER_TAIL = 256
/** A tail keeps its request, so it also counts once more for every so many characters of the URL and the headers. */
export const REQUEST_LENGTH_PER_TAIL = 16 * 1024
/** A node serves one tail for every so many bytes of its memory budget. */
export const BUDGET_BYTES_PER_TAIL = 256 * 1024
/** Well within the minute after which proxies, and this server, close a silent connection. */
export const TAIL_HEARTBEAT_MS = 15_000
/** When memory is short, a tail whose client has not taken a page within this time is closed. */
export const TAIL_STALL_MS_MAX = 2_000
/** How often the tails' access and the leaders of their partitions are checked. */
export const TAIL_SWEEP_MS = 1_000
