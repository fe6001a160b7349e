// The --transactions option of `chronik link`, and what a failover prints about transactions. With `cut`, a failover
// keeps the source's transactions up to a cut, and aborts the later ones. With `latest`, it keeps whatever each
// partition has copied, so a transaction may be *torn*: committed in only some of its partitions.

import { Option } from 'commander'
import type { FailoverTransactions, MarkedTransaction } from '#side-processes/link/link-types.ts'
import { formatTimeToSecond } from '../backup/backup-copy.ts'
import { formatLinkNotices, formatNameList, type LinkNotice, linkNoticeWithoutTopic } from './report.ts'

export const transactionsOption = (description: string): Option =>
  new Option('--transactions <mode>', description).choices(['cut', 'latest']).default('cut')

export function failoverCaution({ isWhole }: FailoverTransactions): LinkNotice {
  return linkNoticeWithoutTopic(
    isWhole
      ? 'consumers that commit outside transactions may repeat records; wipe Kafka Streams state, and keep clients away from the source'
      : 'consumers may repeat records, and transactions may be incomplete; keep clients away from the source',
  )
}

export function transactionParagraphs(transactions: FailoverTransactions): string[] {
  const { isWhole, cuts, leftOut, aborted, possiblyTorn, unchecked } = transactions
  const torn = new Set(possiblyTorn)
  const promise = isWhole ? ' Every transaction is whole or absent, and its group offsets match.' : ''
  const lines = cuts.map(({ takenAtMs, topics }) => {
    const scope = isWhole ? '' : ` for ${formatNameList(topics)}`
    return `Cut${scope}: the transactions that the source had committed by ${formatTimeToSecond(takenAtMs)}.${promise}`
  })
  const general = [
    ...(cuts.length > 1 ? ['any that spans the topics of two cuts'] : []),
    ...(leftOut.length > 0 ? [`any that includes ${formatNameList(leftOut)}, which the cut does not cover`] : []),
    ...Array.from(
      Map.groupBy(unchecked, ({ reason }) => reason),
      ([reason, same]) => `others in ${formatNameList(same.map(({ partition }) => partition))}: ${reason}`,
    ),
  ]
  return [
    lines.join('\n'),
    formatLinkNotices(
      'Aborted, because they are beyond the cut',
      aborted.filter((transaction) => !torn.has(transaction)).map(noticeOf),
    ),
    formatLinkNotices('Transactions that may be torn', [
      ...general.map(linkNoticeWithoutTopic),
      ...possiblyTorn.map(noticeOf),
    ]),
  ]
}

function noticeOf(transaction: MarkedTransaction): LinkNotice {
  const { topic, partition, producerId, producerEpoch, outcome, firstOffset, markerOffset } = transaction
  const from = firstOffset === null ? '' : `from offset ${firstOffset}, `
  const message = `producer ${producerId} (epoch ${producerEpoch}), ${from}${outcome} at offset ${markerOffset}`
  return { topic, partition, message }
}
