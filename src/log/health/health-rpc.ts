// The RPCs by which nodes exchange their health reports and measure their links.
//
// A report has the node's signals and its verdict. It also lists damaged replicas, missing objects in tiered storage
// (`bucket`), and any rollback.

import type { BucketFindings } from '#foundation/base/features/bucket-findings.ts'
import { type NodeDamage, REPAIR_STATES } from '#foundation/base/features/scrub-terms.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { emptyBody, jsonBody, opaqueBody } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import type { HealthSignals } from './symptoms.ts'
import type { HealthVerdict } from './verdict.ts'
import type { NodeRollback } from '#foundation/base/features/rollback-terms.ts'
import { NODE_ROLLBACK_JSON } from '#log/peers/history/history-file.ts'

export interface HealthReport {
  readonly signals: HealthSignals
  /** The newest samples alone. */
  readonly current?: HealthSignals | undefined
  /** How urgently the node asks to be demoted. See `Urgency`. */
  readonly urgency: number
  readonly verdict: HealthVerdict
  /** True if the node refuses clients, because its metadata is stale. */
  readonly isStale: boolean
  /** The node has applied the committed metadata below this offset. */
  readonly metadataOffset: number
  /** True if the node is the active controller, so that `metadataOffset` is the latest. */
  readonly isController: boolean
  /** The node's event loop lag, which is part of every round trip. */
  readonly loopLagMs: number
  /** The highest rate at which the node has recently sent to one peer. */
  readonly peakBytesPerSecond: number
  /**
   * Set while the node's links are slow under load: the rate that they carry. It asks the peers to test theirs
   * (`link-capacity.ts`).
   */
  readonly congestedBytesPerSecond?: number | undefined
  /** The result of the node's latest such test. */
  readonly testedBytesPerSecond?: number | undefined
  readonly damage?: NodeDamage | undefined
  readonly bucket?: BucketFindings | undefined
  readonly rollback?: NodeRollback | undefined
  /** What the node has observed of the caller. */
  readonly caller: {
    /** The queueing delay on the link to the caller, or 0 if the node's other links have one too. */
    readonly backlogMs: number
    /** How often the caller has recently gone down without announcing a shutdown. */
    readonly outages: number
    /** For how much longer those outages keep the caller from leading. */
    readonly backOffMs: number
    /** Set while the caller's catching up fills the link to it. */
    readonly isCatchingUp?: boolean | undefined
  }
}

/** The RPCs in this file share one name, and `kind` tells them apart on the wire. */
export const HEALTH_REPORT_RPC = defineRpc({
  name: 'HEALTH',
  kind: 0,
  request: emptyBody,
  response: jsonBody<HealthReport>(
    json.object({
      signals: json.record(json.number),
      current: json.optional(json.record(json.number)),
      urgency: json.integer,
      verdict: json.object({
        isDemoted: json.boolean,
        isBackingOff: json.boolean,
        causes: json.array(json.object({ cause: json.string, detail: json.string })),
      }),
      isStale: json.boolean,
      metadataOffset: json.integer,
      isController: json.boolean,
      loopLagMs: json.number,
      peakBytesPerSecond: json.number,
      congestedBytesPerSecond: json.optional(json.number),
      testedBytesPerSecond: json.optional(json.number),
      damage: json.optional(
        json.object({
          replicas: json.integer,
          ranges: json.array(
            json.object({
              topic: json.nullable(json.string),
              partition: json.integer,
              from: json.number,
              to: json.number,
              state: json.oneOf(...REPAIR_STATES),
            }),
          ),
          hasMore: json.boolean,
        }),
      ),
      bucket: json.optional(
        json.object({
          damagedPartitions: json.integer,
          damaged: json.array(
            json.object({
              topic: json.nullable(json.string),
              partition: json.integer,
              from: json.number,
              to: json.number,
            }),
          ),
          uncheckedPartitions: json.integer,
        }),
      ),
      rollback: json.optional(NODE_ROLLBACK_JSON),
      caller: json.object({
        backlogMs: json.number,
        outages: json.integer,
        backOffMs: json.number,
        isCatchingUp: json.optional(json.boolean),
      }),
    }),
  ),
})

/**
 * Sent on the data lane, behind the log entries that are queued there, even in the buffers of the OS and the network.
 */
export const DATA_LANE_PING_RPC = defineRpc({ name: 'HEALTH', kind: 1, request: emptyBody, response: emptyBody })

/** Sent on the data lane to measure a link's bandwidth. The receiver ignores the bytes. */
export const LINK_TEST_RPC = defineRpc({ name: 'HEALTH', kind: 2, request: opaqueBody, response: emptyBody })
