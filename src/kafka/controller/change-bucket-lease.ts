// Decides renewals of the cluster's lease on the tiered storage bucket. If several nodes renew the same lease, only one
// succeeds.
//
// The lease keeps a cluster that was started from copied disks from changing the original's objects. Each renewal has a
// random id and a higher generation, and is also written to the bucket as a marker object.

import type { ObjectStoreLease, ObjectStoreLeaseChange } from '#foundation/base/features/bucket-lease.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, commandResult, defineCommand, COMMAND_OK, commandError } from './commands.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

/**
 * How many recent lease ids are kept, so that a lease marker in the bucket is still recognized if it is a few renewals
 * behind.
 */
const IDS_MAX = 8

export const leaseChangeJson = json.object({
  replaces: json.nullable(json.string),
  generation: json.integer,
  id: json.string,
})

export const bucketLeaseCommands = {
  /** Returns INVALID_UPDATE_VERSION if the active lease is not the one named in `replaces`. */
  changeBucketLease: defineCommand({
    args: json.tuple(leaseChangeJson),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [change]) => decideBucketLease(state, change),
  }),
}

function decideBucketLease(
  state: Pick<MetadataImage, 'bucketLease'>,
  change: ObjectStoreLeaseChange,
): CommandDecision<MetadataRecord, CommandResult> {
  const lease = leaseAfter(state.bucketLease, change)
  if (lease === undefined) {
    const response = commandError('INVALID_UPDATE_VERSION', 'Another node has renewed the bucket lease.')
    return { changes: [], response }
  }
  return { changes: [{ type: 'bucketLease', ...lease }], response: COMMAND_OK }
}

/** Returns the renewed lease, or undefined if the change does not follow the active one. */
export function leaseAfter(
  active: ObjectStoreLease | undefined,
  { replaces, generation, id }: ObjectStoreLeaseChange,
): ObjectStoreLease | undefined {
  const { generation: current = 0, ids: known = [] } = active ?? {}
  if ((known[0] ?? null) !== replaces || generation <= current) return undefined
  return { generation, ids: generation === current + 1 ? [id, ...known].slice(0, IDS_MAX) : [id] }
}
