// The limits of consuming from share groups over HTTP.

export const RECEIVE_RECORDS_MAX = 100
/** The size of the keys, values and headers in one response. The first record is returned regardless of its size. */
export const RECEIVE_BYTES_MAX = 4 * 1024 * 1024
export const RECEIVE_WAIT_MS_MAX = 20_000
/** Concurrent receives on a node. The rest of the port's connections stay free for acknowledgements and operators. */
export const RECEIVES_MAX = 200
/**
 * The pairs of group and topic for which a node is a member. Beyond it, the node leaves the one that was idle for
 * longest.
 */
export const MEMBERSHIPS_MAX = 256
/** The receipts in one acknowledgement request. */
export const ACKNOWLEDGED_RECEIPTS_MAX = 500

/** How long a request may wait for a job to finish, and how many may wait on a node. Each holds one of the port's connections. */
export const JOB_WAIT_MS_MAX = 30_000
export const JOB_WAITS_MAX = 32
/** How long a request may search a queue for jobs, besides its wait. */
export const JOB_SEARCH_MS_MAX = 10_000
