// Gives the nodes a finite CPU, and charges it for their work on partitions. The charges are patched into the classes of a replica, so
// the product has no accounting code, and any new pass over all replicas pays the same.

import { CpuProfile } from '#foundation/env/sim/cpu-profile.ts'
import { SimDisk } from '#foundation/env/sim/sim-disk.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { Raft } from '#log/raft/raft.ts'
import { RaftLog } from '#log/replicated-log/raft-log.ts'
import { RaftGroup } from '#log/replication/group/group.ts'
import { Log } from '#log/storage/log/log.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { weightOf } from './plan.ts'

/** The cost of one callback of the event loop. It is the only cost that is not multiplied by the weight of a partition. */
const TASK_MS = 0.02
/**
 * The costs in microseconds. They are fitted to the duration of this profile's steps on three real nodes of release 0.3.0 that share
 * two cores, so they include garbage collection, the thread pool and the wait for a core.
 */
const COST_US = {
  /** Turning from one replica to another. */
  visit: 0.4,
  step: 8,
  /** A Raft step that handles a message or an append, with its encoding and its journal record. */
  message: 60,
  /** Building the objects of a replica. */
  start: 450,
  /** An operation on a replica's files. */
  file: 75,
  /** Encoding or decoding one byte for a socket or a checkpoint. */
  byte: 0.02,
}

/** The classes that have one instance for each replica. */
const REPLICA_CLASSES = [RaftGroup, RaftLog, Partition, Log]

type Charge = (cause: string, microseconds: number) => void

/** Returns the CPU profile of each node, by id. */
export function limitCpus(world: World): ReadonlyMap<number, CpuProfile> {
  const msPerUs = weightOf(world.spec) / 1000
  const charge: Charge = (cause, microseconds) => world.simulation.chargeCpu(cause, microseconds * msPerUs)
  for (const replicaClass of REPLICA_CLASSES) world.instrument(...chargeVisits(replicaClass, charge))
  world.instrument(
    replaceMethod(Raft.prototype, 'step', (_raft, step, [event]) => {
      const isMessage = event.kind === 'message' || event.kind === 'appended'
      const cause = event.kind === 'message' ? `${event.message.kind} messages` : `${event.kind} steps`
      charge(cause, isMessage ? COST_US.message : COST_US.step)
      return step(event)
    }),
    replaceMethod(RaftGroup.prototype, 'start', (_group, start) => {
      charge('replica starts', COST_US.start)
      start()
    }),
    replaceMethod(SimDisk.prototype, 'perform', (_disk, perform, [operation]) => {
      if (operation.path.includes('/logs/')) charge('replica files', COST_US.file)
      else if (operation.path.includes('/checkpoint')) charge('checkpoints', (operation.bytes ?? 0) * COST_US.byte)
      return perform(operation)
    }),
  )
  const profiles = new Map<number, CpuProfile>()
  for (const { id, host } of world.cluster.machines) {
    host.cpu = { taskMs: TASK_MS, socketByteMs: COST_US.byte * msPerUs, profile: new CpuProfile() }
    profiles.set(id, host.cpu.profile)
  }
  return profiles
}

/** Charges a visit whenever a method or getter is called on another instance than the previous one. Returns the undo functions. */
function chargeVisits({ name, prototype }: { name: string; prototype: object }, charge: Charge): (() => void)[] {
  const last: { instance?: object } = {}
  const members = Object.entries(Object.getOwnPropertyDescriptors(prototype))
  return members.flatMap(([member, descriptor]) => {
    const kind = descriptor.get === undefined ? 'value' : 'get'
    const original: unknown = Reflect.get(descriptor, kind)
    if (member === 'constructor' || typeof original !== 'function') return []
    const cause = `${name}.${member}`
    function visit(this: object, ...args: unknown[]): unknown {
      if (last.instance !== this) charge(cause, COST_US.visit)
      last.instance = this
      return Reflect.apply(original as () => unknown, this, args)
    }
    Object.defineProperty(prototype, member, { ...descriptor, [kind]: visit })
    return () => void Object.defineProperty(prototype, member, descriptor)
  })
}
