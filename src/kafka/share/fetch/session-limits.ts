// Counts a node's share sessions and their partitions, in total and per principal, so that one principal can't lock out
// the others.

import { assert } from '#foundation/base/assert.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ANONYMOUS, principalText } from '#foundation/security/identity/principal.ts'
import type { ShareCluster, ShareErrorStatus } from '../ports.ts'

interface CountedSession {
  readonly principal: string
  readonly partitions: { readonly size: number }
}

interface Usage {
  readonly sessions: number
  readonly partitions: number
}

const UNUSED: Usage = { sessions: 0, partitions: 0 }
const LIMITS = [
  {
    resource: 'sessions',
    ofNode: 'group.share.max.share.sessions',
    ofPrincipal: 'chronik.share.sessions.per.principal.max',
  },
  {
    resource: 'partitions',
    ofNode: 'chronik.share.session.partitions.max',
    ofPrincipal: 'chronik.share.session.partitions.per.principal.max',
  },
] as const
/**
 * The fraction of the node's limit that one principal may use by default. User:ANONYMOUS is exempt, because without
 * authentication all clients share that principal.
 */
const DEFAULT_PRINCIPAL_FRACTION = 0.75

export class ShareSessionLimits {
  readonly #cluster: Pick<ShareCluster, 'brokerConfigs'>
  readonly #bounds: BoundLog
  #total = UNUSED
  /** Has entries only for principals with sessions. */
  readonly #byPrincipal = new Map<string, Usage>()

  constructor(cluster: Pick<ShareCluster, 'brokerConfigs'>, bounds: BoundLog) {
    this.#cluster = cluster
    this.#bounds = bounds
  }

  /** Adds (1) or subtracts (-1) the session and its current partitions. */
  count(session: CountedSession, sign: 1 | -1): void {
    const own = plus(this.#byPrincipal.get(session.principal) ?? UNUSED, session, sign)
    const isConsistent = own.sessions > 0 ? own.partitions >= 0 : own.sessions === 0 && own.partitions === 0
    assert(isConsistent, 'a share session has changed without being counted')
    if (own.sessions === 0) this.#byPrincipal.delete(session.principal)
    else this.#byPrincipal.set(session.principal, own)
    this.#total = plus(this.#total, session, sign)
  }

  /**
   * Returns an error if a session with `partitionCount` partitions, replacing `replaced`, would exceed a limit;
   * otherwise undefined.
   */
  refusal(
    principal: string,
    partitionCount: number,
    replaced: CountedSession | undefined,
  ): ShareErrorStatus | undefined {
    const configs = this.#cluster.brokerConfigs()
    const wanted = { principal, partitions: { size: partitionCount } }
    let total = plus(this.#total, wanted, 1)
    let own = plus(this.#byPrincipal.get(principal) ?? UNUSED, wanted, 1)
    if (replaced !== undefined) total = plus(total, replaced, -1)
    if (replaced !== undefined && replaced.principal === principal) own = plus(own, replaced, -1)
    for (const { resource, ofNode, ofPrincipal } of LIMITS) {
      const nodeMax = configs[ofNode]
      if (total[resource] > nodeMax) return this.#refuse('This node', ofNode, nodeMax, principal)
      const fraction = principal === principalText(ANONYMOUS) ? 1 : DEFAULT_PRINCIPAL_FRACTION
      const max = configs[ofPrincipal] >= 0 ? configs[ofPrincipal] : Math.ceil(fraction * nodeMax)
      if (own[resource] > max) return this.#refuse(`On this node, ${principal}`, ofPrincipal, max, principal)
    }
    return undefined
  }

  #refuse(who: string, setting: string, max: number, principal: string): ShareErrorStatus {
    this.#bounds.refused('a share session', setting, max, { principal })
    const errorMessage = `${who} has reached its limit of ${max} (${setting}).`
    return { errorCode: ErrorCode.SHARE_SESSION_LIMIT_REACHED, errorMessage }
  }
}

function plus(usage: Usage, { partitions }: CountedSession, sign: 1 | -1): Usage {
  return { sessions: usage.sessions + sign, partitions: usage.partitions + sign * partitions.size }
}
