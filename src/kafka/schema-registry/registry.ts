// The schema registry on one node. The registry implements Confluent's API, and stores its state in a compacted topic
// with one partition. Each replica replays that log into a table in memory, and the partition's leader decides all
// changes. Each request becomes a command, which this class authorizes and forwards to the leader, retrying through
// elections. A node can therefore answer without holding a replica.

import type { NodeId } from '#foundation/base/brand.ts'
import { CallError } from '#log/peers/rpc.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { Deadline, sleepFor, raceTimeout } from '#foundation/env/retry.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { createSchemaFormats } from '#foundation/schemas/formats.ts'
import type { SchemaFormats } from '#foundation/schemas/schema.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { RegistryOptions } from './cluster.ts'
import { RegistryAuthorizer } from './commands/access.ts'
import {
  isRegistryChange,
  type RegistryCommand,
  type RegistryCommandKind,
  type RegistryResult,
} from './commands/commands.ts'
import { isIdempotentRegistration } from './commands/register.ts'
import { RegistryError, RegistryErrorCode } from './errors.ts'
import { RegistryExecutor } from './executor.ts'
import { type RegistryCall, type RegistryReply, SCHEMA_REGISTRY_RPC } from './rpc.ts'
import { RegistryPartition } from './registry-partition.ts'

/** Longer than the time limit of a compatibility check, so that the caller receives that check's error. */
const COMMAND_TIMEOUT_MS = 15_000
const RETRY_MS = 50
/** How long a query that allows a stale answer waits for the leader. */
const STALE_AFTER_MS = 1_000
/**
 * Bounds forwarded commands, because other RPCs to the leader's node, such as controller calls, share its in-flight
 * limit.
 */
const FORWARDED_MAX = 64
const RETRY: RegistryReply = { kind: 'retry' }

export class SchemaRegistry {
  readonly #options: RegistryOptions
  readonly #formats: SchemaFormats
  readonly #executor: RegistryExecutor
  readonly #forwarding = new Limiter(FORWARDED_MAX)
  #partition: RegistryPartition | undefined
  /**
   * The highest log offset seen in any reply. Local reads are used only once the replica has reached it, which keeps
   * reads monotonic.
   */
  #seenTo = 0
  #isClosed = false

  constructor(options: RegistryOptions) {
    this.#options = options
    this.#formats = createSchemaFormats(options.env)
    this.#executor = new RegistryExecutor(options, this.#formats)
  }

  /** Pass undefined when this node no longer has a replica. */
  setReplica(log: ReplicatedLog | undefined): void {
    this.#partition?.close()
    this.#partition = log && new RegistryPartition(this.#options.env, log)
  }

  /** The counts of this node's replica, or undefined if it has none. */
  get counts(): RegistryPartition['table']['counts'] | undefined {
    return this.#partition?.table.counts
  }

  get isLoading(): boolean {
    return this.#partition?.isLoading === true
  }

  async close(): Promise<void> {
    this.#isClosed = true
    this.setReplica(undefined)
    await this.#formats.close()
  }

  /** Throws RegistryError. */
  async run<Kind extends RegistryCommandKind>(
    request: RegistryCommand<Kind> & { readonly kind: Kind },
    requester: Requester,
    limitMs: number = COMMAND_TIMEOUT_MS,
  ): Promise<RegistryResult<Kind>> {
    const command = request as unknown as RegistryCommand
    const { env, authorizer } = this.#options
    new RegistryAuthorizer(authorizer, requester).check(command)
    const deadline = new Deadline(env.clock, limitMs)
    // The error of an attempt that may have taken effect. It overrides later errors, which would imply that nothing was
    // changed.
    let unknown: RegistryError | undefined
    for (;;) {
      const timeoutMs = Math.ceil(deadline.leftMs)
      if (timeoutMs <= 0 || this.#isClosed) throw unknown ?? noLeader()
      const reply = await this.#withTimeout(timeoutMs, this.#attempt({ command, asker: requester, timeoutMs }))
      if (reply.kind === 'result') {
        this.#seenTo = Math.max(this.#seenTo, reply.appliedTo)
        return reply.result as RegistryResult<Kind>
      }
      if (reply.kind === 'error') {
        const error = new RegistryError(reply.code, reply.message)
        if (!isUnknownOutcome(error)) throw unknown ?? error
        // Only a registration is idempotent: a repeated deletion of "latest" would delete another version.
        const isRepeatable = command.kind === 'register' && isIdempotentRegistration(command)
        if (isRegistryChange(command) && !isRepeatable) throw error
        if (isRegistryChange(command)) unknown = error
      }
      await sleepFor(env.timers, RETRY_MS)
    }
  }

  /**
   * Like `run`, but if the leader does not answer a query in time, this node's replica does, which may lack the latest
   * changes. Throws RegistryError.
   */
  async runOrStale<Kind extends RegistryCommandKind>(
    request: RegistryCommand<Kind> & { readonly kind: Kind },
    requester: Requester,
  ): Promise<RegistryResult<Kind>> {
    const command = request as unknown as RegistryCommand
    if (isRegistryChange(command) || this.#readableReplica() === undefined) return this.run<Kind>(request, requester)
    try {
      return await this.run<Kind>(request, requester, STALE_AFTER_MS)
    } catch (error) {
      if (!(error instanceof RegistryError) || error.code !== RegistryErrorCode.noLeader) throw error
    }
    const replica = this.#readableReplica()
    if (replica === undefined) return this.run<Kind>(request, requester)
    return (await this.#executor.query(replica, command, requester)) as RegistryResult<Kind>
  }

  /** Serves another node's RPC. */
  async serve(call: RegistryCall): Promise<RegistryReply> {
    try {
      return await this.#asLeader(call)
    } catch (error) {
      // Reply with an error, or the caller would only see a failed RPC and retry it.
      const cause = error instanceof Error ? error.stack : String(error)
      this.#options.env.log.error('a registry command failed unexpectedly; please report this', { cause })
      const message = "Internal error; see the log of the registry's leader."
      return { kind: 'error', code: RegistryErrorCode.storeError, message }
    }
  }

  async #attempt(call: RegistryCall): Promise<RegistryReply> {
    const { cluster } = this.#options
    if (cluster.topic() === undefined) {
      // Catch up with the metadata first, because another node may have just created the topic.
      if (!(await cluster.caughtUp())) return RETRY
      if (cluster.topic() === undefined) return this.#executor.withoutTopic(call)
    }
    const leader = cluster.topic()?.leader
    const replica = this.#readableReplica()
    const reply = replica && this.#executor.fromReplica(replica, call)
    if (reply !== undefined) return reply
    if (leader === undefined) return RETRY
    return leader === cluster.nodeId ? this.#asLeader(call) : this.#forward(leader, call)
  }

  #readableReplica(): RegistryPartition | undefined {
    const replica = this.#partition
    // The table is incomplete while the topic is being restored from a backup.
    const isRestoring = this.#options.cluster.topic()?.isRestoring === true
    return replica?.isLoaded === true && replica.appliedTo >= this.#seenTo && !isRestoring ? replica : undefined
  }

  async #asLeader(call: RegistryCall): Promise<RegistryReply> {
    const topic = this.#options.cluster.topic()
    if (topic === undefined || this.#partition === undefined) return RETRY
    return this.#executor.asLeader(this.#partition, topic, call)
  }

  async #forward(leader: NodeId, call: RegistryCall): Promise<RegistryReply> {
    const { calls, env } = this.#options
    const deadlineMs = env.clock.monotonicMs() + call.timeoutMs
    await new Promise<void>((resolve) => this.#forwarding.run(resolve))
    try {
      const timeoutMs = Math.ceil(deadlineMs - env.clock.monotonicMs())
      if (calls === undefined || timeoutMs <= 0) return RETRY
      return await SCHEMA_REGISTRY_RPC.call(calls, leader, { ...call, timeoutMs }, timeoutMs)
    } catch (error) {
      if (!(error instanceof CallError)) throw error
      const message = `The registry's leader did not respond, so a change may or may not have been made: ${error.message}`
      return { kind: 'error', code: RegistryErrorCode.forwardingFailed, message }
    } finally {
      this.#forwarding.release()
    }
  }

  async #withTimeout(timeoutMs: number, reply: Promise<RegistryReply>): Promise<RegistryReply> {
    const message = 'The request timed out, so a change may or may not have been made.'
    const inTime = await raceTimeout(this.#options.env.timers, reply, timeoutMs)
    return inTime ?? { kind: 'error', code: RegistryErrorCode.timeout, message }
  }
}

export const isUnknownOutcome = ({ code }: RegistryError): boolean =>
  code === RegistryErrorCode.timeout || code === RegistryErrorCode.forwardingFailed

const noLeader = (): RegistryError =>
  new RegistryError(
    'noLeader',
    'The registry has no leader that can serve requests: check that a majority of the nodes is up and has disk space.',
  )
