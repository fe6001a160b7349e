// The warnings above a query's result: what it leaves out, and which records it could not decode.

import type { SqlResult } from '../../api/types.ts'
import { href } from '../../live/route.ts'
import { count, pluralize } from '../../words/format.ts'
import { WarningBanner } from '../state.tsx'

const PARTITIONS_SHOWN = 3

export function messageHref(topic: string, partition: number | string, offset: number | string): string {
  return href(['messages', topic], { partition: String(partition), from: 'offset', at: String(offset) })
}

export function ResultNotes({ result }: { readonly result: SqlResult }) {
  const { heldBack, undecodable, undecodableRecords, warnings } = result
  return (
    <>
      {heldBack.length > 0 && (
        <WarningBanner>
          An <a href={href(['transactions'])}>open transaction</a> has records that are not committed yet, which this
          result leaves out:{' '}
          {heldBack
            .slice(0, PARTITIONS_SHOWN)
            .map(
              (partition) =>
                `${partition.topic} partition ${partition.partition} from offset ${count(partition.lastStableOffset)}`,
            )
            .join('; ')}
          {heldBack.length > PARTITIONS_SHOWN &&
            `; and ${pluralize(heldBack.length - PARTITIONS_SHOWN, 'more partition')}`}
          .
        </WarningBanner>
      )}
      {undecodableRecords > 0 && (
        <details class="caveat">
          <summary>
            {pluralize(undecodableRecords, 'record')} could not be decoded. Such a record has null fields, and its
            reason in <code>_kafka_error</code>.
          </summary>
          <ul>
            {undecodable.map(({ topic, partition, offset, error }, i) => (
              <li key={i}>
                <a href={messageHref(topic, partition, offset)}>
                  {topic} partition {partition}, offset {count(offset)}
                </a>
                : <bdi>{error}</bdi>
              </li>
            ))}
            {undecodableRecords > undecodable.length && (
              <li>and {count(undecodableRecords - undecodable.length)} more</li>
            )}
          </ul>
        </details>
      )}
      {warnings.map((warning, i) => (
        <WarningBanner key={i}>{warning}</WarningBanner>
      ))}
    </>
  )
}
