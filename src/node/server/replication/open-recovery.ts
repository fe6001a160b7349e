// Starts the tasks that bring a node back after journal damage, a new disk or a rollback (laws R5, R16 in
// docs/laws.md).

import { SuspectReplicaMonitor, type SuspectReplicaMonitorOptions } from '#kafka/broker/suspects.ts'
import type { Env } from '#foundation/env/env.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import type { NodeReplication } from './replication.ts'
import { RollbackRecovery, type RollbackRecoveryOptions } from '../rollbacks/rollback-recovery.ts'

interface RecoveryParts
  extends Omit<SuspectReplicaMonitorOptions, 'node' | 'resumesSmallGroups'>, Pick<RollbackRecoveryOptions, 'losses'> {
  readonly env: Env
  readonly replication: NodeReplication
  readonly closing: CleanupStack
}

export function openRecovery(parts: RecoveryParts): SuspectReplicaMonitor {
  const { node, histories } = parts.replication
  // A small group has fewer than three replicas, so it needs the suspect's vote. `RollbackRecovery` resumes those.
  const resumesSmallGroups = (): boolean => histories.state.rollback?.stage === 'recovering'
  const suspects = SuspectReplicaMonitor.watch({ ...parts, node, resumesSmallGroups })
  parts.closing.add('suspects', () => suspects.close())
  const recovery = new RollbackRecovery({ ...parts, histories })
  parts.closing.add('recovery from a rollback', () => recovery.close())
  return suspects
}
