// The controller's commands for the two kinds of Iceberg lease. A writer renews its own lease as a heartbeat; once that
// expires, other writers may take its tables. The cluster has one warehouse lease, whose renewals are also written to
// the warehouse, so that a clone of the cluster can be detected and fenced.

import {
  ICEBERG_ID_LENGTH_MAX,
  ICEBERG_LEASE_MS_MAX,
  ICEBERG_LEASE_MS_MIN,
  ICEBERG_WRITERS_MAX,
  isWriterLive,
} from '#foundation/base/features/iceberg-table.ts'
import { json } from '#foundation/protocol/json.ts'
import { leaseAfter, leaseChangeJson } from '../change-bucket-lease.ts'
import { changed, defineIcebergCommand, refused } from './iceberg-command.ts'

const isId = (text: string): boolean => text.length <= ICEBERG_ID_LENGTH_MAX && /^[\w.:@-]+$/.test(text)

export const icebergLeaseCommands = {
  /** A lease of 0 ms removes the writer. Also removes the writers whose leases have expired. */
  renewIcebergLease: defineIcebergCommand(
    json.object({ writerId: json.string, leaseMs: json.integer }),
    (state, { writerId, leaseMs }, context) => {
      if (!isId(writerId)) {
        return refused(
          'INVALID_REQUEST',
          `A writer's id has 1 to ${ICEBERG_ID_LENGTH_MAX} letters, digits or _ . : @ -`,
        )
      }
      if (leaseMs !== 0 && (leaseMs < ICEBERG_LEASE_MS_MIN || leaseMs > ICEBERG_LEASE_MS_MAX)) {
        return refused('INVALID_REQUEST', `A lease lasts ${ICEBERG_LEASE_MS_MIN} to ${ICEBERG_LEASE_MS_MAX} ms.`)
      }
      if (leaseMs === 0 && !state.icebergWriters.has(writerId)) return changed([])
      const renewedAtMs = Math.floor(context.nowMs)
      const others = [...state.icebergWriters.values()].filter((writer) => writer.writerId !== writerId)
      const expired = others.filter((other) => !isWriterLive(other, renewedAtMs))
      if (others.length - expired.length >= ICEBERG_WRITERS_MAX) {
        return refused('POLICY_VIOLATION', `A cluster has at most ${ICEBERG_WRITERS_MAX} Iceberg writers: stop one.`)
      }
      const leases = [...expired.map((writer) => ({ ...writer, leaseMs: 0 })), { writerId, renewedAtMs, leaseMs }]
      return changed(leases.map((lease) => ({ type: 'icebergWriter', ...lease })))
    },
  ),

  /** Returns INVALID_UPDATE_VERSION if the active lease is not the one named in `replaces`. */
  changeWarehouseLease: defineIcebergCommand(leaseChangeJson, (state, change) => {
    if (!isId(change.id)) return refused('INVALID_REQUEST', "The lease's id is malformed.")
    const lease = leaseAfter(state.warehouseLease, change)
    return lease === undefined
      ? refused('INVALID_UPDATE_VERSION', 'Another writer has renewed the warehouse lease.')
      : changed([{ type: 'warehouseLease', ...lease }])
  }),
}
