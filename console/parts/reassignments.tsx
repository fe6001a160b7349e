// Shows the ongoing partition reassignments: source and target replicas, progress and estimated time remaining.

import { href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { bytes, count, duration, UNKNOWN } from '../words/format.ts'
import { type PartitionReassignmentRow, formatReassignmentProgress, METADATA_TOPIC } from '../words/moves.ts'
import { ClientSuppliedName } from './name.tsx'
import { Panel } from './page.tsx'
import { ErrorPanel } from './state.tsx'

const SHOWN = 20
const EVERY_MS = 2000

export function Reassignments() {
  const { data, error } = useApiQuery(
    'reassignments',
    (api, signal) => api.get('/cluster/reassignments', { limit: SHOWN }, signal),
    EVERY_MS,
  )
  if (error !== undefined) return <ErrorPanel error={error} />
  if (data === undefined || data.progress.partitions === 0) return null
  const { progress, moves } = data
  const more = progress.partitions - moves.length
  return (
    <Panel title="Moving partitions" note={formatReassignmentProgress(progress)}>
      <div class="scroll">
        <table class="moves">
          <thead>
            <tr>
              <th>Partition</th>
              <th>From nodes</th>
              <th>To nodes</th>
              <th>Copied</th>
              <th class="number">Time left</th>
              <th>State</th>
            </tr>
          </thead>
          <tbody>
            {moves.map((move) => (
              <Row key={`${move.topic}-${move.partition}`} move={move} />
            ))}
            {more > 0 && (
              <tr>
                <td colSpan={6}>and {count(more)} more</td>
              </tr>
            )}
          </tbody>
        </table>
      </div>
    </Panel>
  )
}

function Row({ move }: { readonly move: PartitionReassignmentRow }) {
  const { topic, partition, secondsRemaining, state, obstacle } = move
  return (
    <tr>
      <td>
        {topic === METADATA_TOPIC ? (
          'Metadata voters'
        ) : (
          <a href={href(['topics', topic])}>
            <ClientSuppliedName text={`${topic}-${partition}`} />
          </a>
        )}
      </td>
      <td>{move.replicas.join(', ')}</td>
      <td>{move.target.join(', ')}</td>
      <td>
        <meter min={0} max={Math.max(1, move.bytes)} value={move.bytesCopied} aria-label="Copied" />
        {bytes(move.bytesCopied)} of {bytes(move.bytes)}
      </td>
      <td class="number">{secondsRemaining === null ? UNKNOWN : duration(secondsRemaining * 1000)}</td>
      <td>{obstacle === null ? state : <span class="badge behind">blocked: {obstacle}</span>}</td>
    </tr>
  )
}
