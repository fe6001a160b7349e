// The group simulation. Odd seeds run a group of classic and KIP-848 consumers, and even seeds a share group. Every fourth seed runs both,
// on one coordinator.

import type { SeedOptions, SeedResult } from '../../runner/summary.ts'
import { planWorkload, type WorkloadNeeds } from '../../cluster/aimed-plan.ts'
import { runWorkload, type Workload } from '../../world/feature.ts'
import { ConsumerWorkload } from './feature.ts'
import { HEARTBEAT_MS, SESSION_MS } from './member.ts'
import { QueueWorkload } from '../queues/feature.ts'
import { LOCK_MS } from '../queues/share-member.ts'
import { withStaleLeader } from '../queues/stale-leader.ts'

export type GroupKind = 'consumer' | 'share'

const KINDS = {
  consumer: {
    Workload: ConsumerWorkload,
    moments: ['reconcile', 'reconcile', 'reconcile done', 'reconcile done', 'heartbeat', 'leave'],
    counters: [
      ...['assigned partitions', 'fenced members', 'slow revocations', 'grown topics'],
      ...['migrations to consumer', 'migrations to classic'],
    ],
  },
  share: {
    Workload: QueueWorkload,
    moments: ['acquire done', 'acknowledge', 'acknowledge', 'acknowledge done', 'acknowledge done'],
    counters: [
      ...['deliveries', 'redeliveries', 'confirmed accepts', 'confirmed releases', 'confirmed rejects'],
      ...['renewals', 'refused acknowledgements', 'dead letters', 'aborted transactions'],
      'fetches from a deposed leader',
    ],
  },
} as const

export function runGroupSeed(options: SeedOptions): Promise<SeedResult> {
  const kinds = kindsOf(options).map((kind) => KINDS[kind])
  const timers = (['consumer', 'share'] as const).flatMap((kind) =>
    ['', 'min.'].flatMap((bound) => [
      [`group.${kind}.${bound}session.timeout.ms`, String(SESSION_MS)] as const,
      [`group.${kind}.${bound}heartbeat.interval.ms`, String(HEARTBEAT_MS)] as const,
    ]),
  )
  const assignmentMs = String(options.seed % 3 === 0 ? 0 : 150)
  const needs: WorkloadNeeds = {
    moments: kinds.flatMap(({ moments }) => moments),
    configs: {
      ...Object.fromEntries(timers),
      'group.consumer.assignment.interval.ms': assignmentMs,
      'group.share.assignment.interval.ms': assignmentMs,
      'group.share.min.record.lock.duration.ms': String(LOCK_MS),
      'share.coordinator.state.topic.num.partitions': '1',
      'share.coordinator.state.topic.segment.bytes': '4096',
      'share.coordinator.snapshot.update.records.per.snapshot': '5',
      'share.coordinator.state.topic.prune.interval.ms': '500',
      'share.coordinator.cold.partition.snapshot.interval.ms': '1000',
      'transaction.state.log.num.partitions': '1',
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200',
    },
  }
  return runWorkload(options, {
    ...needs,
    counters: kinds.flatMap(({ counters }) => counters),
    plan(chance) {
      const plan = planWorkload(chance, options, needs)
      return kinds.includes(KINDS.share) ? withStaleLeader(plan, chance.split('stale leader')) : plan
    },
    create: (world) => together(kinds.map((kind) => new kind.Workload(world))),
  })
}

function kindsOf({ seed, bug }: SeedOptions): GroupKind[] {
  if (bug?.group !== undefined) return [bug.group]
  if (seed % 4 === 0) return ['consumer', 'share']
  return [seed % 2 === 1 ? 'consumer' : 'share']
}

function together(workloads: readonly Workload[]): Workload {
  return {
    topics: workloads.flatMap(({ topics }) => topics),
    start() {
      for (const workload of workloads) workload.start()
    },
    disturb() {
      for (const workload of workloads) workload.disturb?.()
    },
    async finish() {
      for (const workload of workloads) await workload.finish()
    },
  }
}
