// Executes schema registry commands on this node. They run against the local replica's table, or against an empty table
// while the registry's topic does not exist.

import { BoundLog } from '#foundation/env/bound-log.ts'
import type { SchemaFormats } from '#foundation/schemas/schema.ts'
import type { RegistryOptions, RegistryTopic } from './cluster.ts'
import { RegistryAuthorizer } from './commands/access.ts'
import { decideRegistryChange } from './commands/changes.ts'
import { isRegistryChange } from './commands/commands.ts'
import {
  followAlias,
  type RegistryChangeContext,
  type RegistryLimit,
  type RegistryQueryContext,
} from './commands/context.ts'
import { runRegistryQuery } from './commands/queries.ts'
import { findExistingRegistration } from './commands/register.ts'
import { RegistryError } from './errors.ts'
import type { RegistryCall, RegistryReply } from './rpc.ts'
import { NOT_REGISTRY_LEADER, type RegistryPartition } from './registry-partition.ts'
import { currentMinimumSchemaIds } from './state/ids.ts'
import type { MinimumSchemaIds } from './state/records.ts'
import { RegistryTable } from './state/table.ts'
import { contextOfSubject, canIdLookupSkipOtherContexts } from './subjects.ts'

const RETRY: RegistryReply = { kind: 'retry' }

const LIMITED: Readonly<Record<RegistryLimit, string>> = {
  'chronik.schema.registry.bytes.max':
    'bytes; delete unused schemas permanently, or raise that config or chronik.memory.bytes',
  'chronik.schema.registry.versions.max': 'versions of a subject; delete old versions permanently',
  'chronik.schema.registry.contexts.max': 'contexts',
}

export class RegistryExecutor {
  readonly #options: RegistryOptions
  readonly #formats: SchemaFormats
  readonly #bounds: BoundLog
  readonly #comparableDigests: RegistryQueryContext['comparableDigests'] = new WeakMap()

  constructor(options: RegistryOptions, formats: SchemaFormats) {
    this.#options = options
    this.#formats = formats
    this.#bounds = new BoundLog(options.env)
  }

  /**
   * Answers a lookup by id or GUID from the local replica, which is safe because an id never changes its schema.
   * Returns undefined if the leader must answer.
   */
  fromReplica({ table }: RegistryPartition, call: RegistryCall): Promise<RegistryReply> | undefined {
    const { command } = call
    if (command.kind !== 'byId' && command.kind !== 'byGuid') return undefined
    if (command.kind === 'byId' && command.withMaxId === true) return undefined
    const versions =
      command.kind === 'byId'
        ? table.withId(contextOfSubject(command.scope), command.id)
        : table.withHash(command.guid).filter(({ guid }) => guid === command.guid)
    // Defer to the leader if the id may belong to this subject in another context.
    if (command.kind === 'byId' && !canIdLookupSkipOtherContexts(versions, command.scope)) return undefined
    const context = this.#queryContext(table, call)
    // If access is denied here, ask the leader: it may know a newer subject through which the caller may read the
    // schema.
    if (!context.access.mayReadAny(versions)) return undefined
    return replyOf(undefined, () => runRegistryQuery(context, command))
  }

  /** Answers from the local replica, which may be stale. Throws RegistryError. */
  query(
    { table }: RegistryPartition,
    command: Parameters<typeof runRegistryQuery>[1],
    asker: RegistryCall['asker'],
  ): Promise<unknown> {
    return runRegistryQuery(this.#queryContext(table, { asker }), command)
  }

  asLeader(localPartition: RegistryPartition, topic: RegistryTopic, call: RegistryCall): Promise<RegistryReply> {
    const { command } = call
    const deadlineMs = this.#options.env.clock.monotonicMs() + call.timeoutMs
    return replyOf(localPartition, async () => {
      if (topic.isRestoring) {
        throw new RegistryError('unavailable', 'The registry is being restored from a backup.')
      }
      if (!isRegistryChange(command) || command.kind === 'register') {
        if (!(await localPartition.confirm())) return NOT_REGISTRY_LEADER
        const context = this.#queryContext(localPartition.table, call)
        if (!isRegistryChange(command)) return runRegistryQuery(context, command)
        const registered = await findExistingRegistration(context, followAlias(context, command))
        if (registered !== undefined) return registered
      }
      return localPartition.change({
        topicId: topic.id,
        deadlineMs,
        decide: (table, floors) => decideRegistryChange(this.#changeContext(table, floors, call), command),
      })
    })
  }

  /**
   * Runs a command while the registry's topic does not exist. A change that needs to write creates the topic and tells
   * the caller to retry.
   */
  withoutTopic(call: RegistryCall): Promise<RegistryReply> {
    const { command } = call
    const table = new RegistryTable()
    return replyOf(undefined, async () => {
      const context = this.#changeContext(table, currentMinimumSchemaIds(table, '', 0), call)
      if (!isRegistryChange(command)) return runRegistryQuery(context, command)
      const { records, result } = await decideRegistryChange(context, command)
      if (records.length === 0) return result
      const problem = await this.#options.cluster.createTopic()
      if (problem !== undefined) throw new RegistryError('notPermitted', problem)
      return NOT_REGISTRY_LEADER
    })
  }

  #queryContext(table: RegistryTable, { asker: requester }: Pick<RegistryCall, 'asker'>): RegistryQueryContext {
    const access = new RegistryAuthorizer(this.#options.authorizer, requester)
    return {
      table,
      access,
      formats: this.#formats,
      configs: this.#options.configs(),
      bytesMax: this.#options.bytesMax,
      comparableDigests: this.#comparableDigests,
    }
  }

  #changeContext(table: RegistryTable, floors: MinimumSchemaIds, call: RegistryCall): RegistryChangeContext {
    const { env, cluster, configs, bytesMax } = this.#options
    const checkLimit = (config: RegistryLimit, amount: number): void => {
      const max = config === 'chronik.schema.registry.bytes.max' ? bytesMax() : configs()[config]
      if (amount <= max) return
      this.#bounds.refused('a change of the schema registry', config, max)
      throw new RegistryError(
        'notPermitted',
        `The registry has reached its limit (${config}) of ${max} ${LIMITED[config]}.`,
      )
    }
    const rejectingScopes = () => cluster.rejectingScopes()
    return { ...this.#queryContext(table, call), floors, nowMs: env.clock.nowMs(), checkLimit, rejectingScopes }
  }
}

async function replyOf(
  localPartition: RegistryPartition | undefined,
  run: () => Promise<unknown>,
): Promise<RegistryReply> {
  try {
    const result = await run()
    if (result === NOT_REGISTRY_LEADER) return RETRY
    return { kind: 'result', result, appliedTo: localPartition?.appliedTo ?? 0 }
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error
    return { kind: 'error', code: error.code, message: error.message }
  }
}
