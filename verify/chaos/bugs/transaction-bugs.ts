// Bugs in transactions that `chronik chaos exactly-once` must find. They change a node's messages, so they depend on none of its modules.

import { endTxn } from '../../../src/protocol/messages/end-txn.ts'
import { fetch } from '../../../src/protocol/messages/fetch.ts'

export function hideAbortedTransactions(): void {
  const format = fetch.response
  const encodeTo = format.encodeTo.bind(format)
  format.encodeTo = (writer, response, version) => {
    const responses = response.responses.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((one) => ({ ...one, abortedTransactions: [] })),
    }))
    encodeTo(writer, { ...response, responses }, version)
  }
}

/** The choice depends only on the producer's epoch, so a retried request gets the same result. */
export function abortSomeCommits(): void {
  const format = endTxn.request
  const read = format.read.bind(format)
  format.read = (reader, version) => {
    const request = read(reader, version)
    return request.producerEpoch % 10 === 9 ? { ...request, committed: false } : request
  }
}
