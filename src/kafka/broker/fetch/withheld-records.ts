// Keeps a Fetch response from hiding a record (law R15.7 in docs/laws.md).
//
// Records are withheld when the node is short of response memory, a read from tiered storage is still in flight, or the
// partition is loading its transactions. Kafka always returns the first batch that a request can read (KIP-74). So to a
// client such as brod, a response that has no records, no error and a higher end offset proves that compaction has
// removed the record at its position, and it asks for the next offset.
//
//   the response                                        a partition with withheld records is
//   has records of another partition                    sent as it is, as Kafka does once a response is full
//   is incremental                                      left out, and read again for the session's next request
//   is full, with an error, a divergence or a redirect  answered with NOT_LEADER_OR_FOLLOWER, the one error that every client retries
//   is full, without one                                left out with all others, as in Kafka's response to a throttled fetch
//
// Java's consumer discards a full response that lacks only some partitions. Reporting a lower end offset would be no
// remedy, because clients would signal the end of the partition.

import { failedFetch } from '#kafka/partition/fetch.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { type FetchEntry, needsImmediateResponse } from './fetch-entry.ts'

/** `all` means that the response must list no partition. */
export type Withheld = 'none' | 'some' | 'all'

/** For a response without records. Removes or replaces the results that would hide a record. */
export function replaceWithheldResults(
  entries: readonly FetchEntry[],
  response: { readonly isFull: boolean; readonly readCommitted: boolean },
): Withheld {
  let withheld: Withheld = 'none'
  for (const entry of entries) {
    if (entry.answer === undefined || !entry.withholdsRecords(entry.answer, response.readCommitted)) continue
    if (withheld === 'none' && response.isFull && !entries.some(hasResultToActOn)) return 'all'
    entry.answer = response.isFull ? failedFetch(ErrorCode.NOT_LEADER_OR_FOLLOWER) : undefined
    withheld = 'some'
  }
  return withheld
}

const hasResultToActOn = ({ answer }: FetchEntry): boolean => answer !== undefined && needsImmediateResponse(answer)
