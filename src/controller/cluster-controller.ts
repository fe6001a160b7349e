// The controller as a node of a cluster sees it: metadata from its own replica, commands carried to the node that leads the
// metadata log. A command's answer waits until this node, too, has applied what it changed.

import type { NodeId } from '../base/brand.ts'
import type { ConfigLayers } from '../base/config/resolve.ts'
import type { BrokerConfigs } from '../base/config/broker-configs.ts'
import type { GroupConfigs } from '../base/config/group-configs.ts'
import type { TopicConfigs } from '../base/config/topic-configs.ts'
import { Level, type LevelRange } from '../base/format-level.ts'
import type { Clock, Timers } from '../env/env.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import {
  COMMAND_LEVELS,
  type CommandAnswer,
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  encodeCall,
  type CommandName,
} from './call-codec.ts'
import { type CommandResult, type ControllerCommands, failed } from './commands.ts'
import type { Controller } from './controller.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import type { BuildOf } from './levels.ts'
import type { MetadataChange, MetadataImage, TopicImage } from './metadata/metadata-image.ts'
import { refusals } from './refusals.ts'

/** To the other nodes. */
export interface ControllerLink {
  /** Reachable, as this node sees it. */
  isUp(node: NodeId): boolean
  readonly buildOf: BuildOf
  /** Fails when it is not known whether the other node did it. */
  call(to: NodeId, body: Uint8Array): Promise<Uint8Array>
  onCall(handler: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>): void
}

export interface ClusterControllerOptions {
  readonly controller: Controller
  readonly nodeId: NodeId
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly link: ControllerLink
}

/** How long a command may look for a leader. */
const LEADER_WAIT_MS_MAX = 5_000
const LEADER_RETRY_MS = 20
/** How long an answer waits for this node's replica. */
const APPLIED_WAIT_MS_MAX = 5_000
/** How long a deletion waits for nodes that don't answer: longer than they follow a controller that they don't hear. */
const HEARD_WAIT_MS_MAX = 3_000
const HEARD_RETRY_MS = 5

type Args<Name extends CommandName> = Parameters<ControllerCommands[Name]>
type Result<Name extends CommandName> = Awaited<ReturnType<ControllerCommands[Name]>>

export class ClusterController implements MetadataView {
  readonly #controller: Controller
  readonly #nodeId: NodeId
  readonly #env: ClusterControllerOptions['env']
  readonly #link: ControllerLink

  constructor({ controller, nodeId, env, link }: ClusterControllerOptions) {
    this.#controller = controller
    this.#nodeId = nodeId
    this.#env = env
    this.#link = link
    link.onCall((_from, body) => this.#serve(body))
  }

  get image(): MetadataImage {
    return this.#controller.image
  }

  get controllerId(): NodeId | undefined {
    return this.#controller.controllerId
  }

  get knownLevels(): LevelRange {
    return this.#controller.knownLevels
  }

  onChange(listener: (change: MetadataChange) => void): () => void {
    return this.#controller.onChange(listener)
  }

  topicConfigLayers(topic: TopicImage): ConfigLayers {
    return this.#controller.topicConfigLayers(topic)
  }

  topicConfigs(topic: TopicImage): TopicConfigs {
    return this.#controller.topicConfigs(topic)
  }

  groupConfigs(groupId: string): GroupConfigs {
    return this.#controller.groupConfigs(groupId)
  }

  brokerConfigLayers(): ConfigLayers {
    return this.#controller.brokerConfigLayers()
  }

  brokerConfigs(): BrokerConfigs {
    return this.#controller.brokerConfigs()
  }

  createTopics(...args: Args<'createTopics'>): Promise<Result<'createTopics'>> {
    return this.#run('createTopics', args)
  }

  autoCreateTopics(...args: Args<'autoCreateTopics'>): Promise<Result<'autoCreateTopics'>> {
    return this.#run('autoCreateTopics', args)
  }

  deleteTopics(...args: Args<'deleteTopics'>): Promise<Result<'deleteTopics'>> {
    return this.#run('deleteTopics', args)
  }

  createPartitions(...args: Args<'createPartitions'>): Promise<Result<'createPartitions'>> {
    return this.#run('createPartitions', args)
  }

  alterConfigs(...args: Args<'alterConfigs'>): Promise<Result<'alterConfigs'>> {
    return this.#run('alterConfigs', args)
  }

  incrementalAlterConfigs(...args: Args<'incrementalAlterConfigs'>): Promise<Result<'incrementalAlterConfigs'>> {
    return this.#run('incrementalAlterConfigs', args)
  }

  createAccessRules(...args: Args<'createAccessRules'>): Promise<Result<'createAccessRules'>> {
    return this.#run('createAccessRules', args)
  }

  deleteAccessRules(...args: Args<'deleteAccessRules'>): Promise<Result<'deleteAccessRules'>> {
    return this.#run('deleteAccessRules', args)
  }

  allocateProducerIds(...args: Args<'allocateProducerIds'>): Promise<Result<'allocateProducerIds'>> {
    return this.#run('allocateProducerIds', args)
  }

  changeMember(...args: Args<'changeMember'>): Promise<Result<'changeMember'>> {
    return this.#run('changeMember', args)
  }

  registerBroker(...args: Args<'registerBroker'>): Promise<Result<'registerBroker'>> {
    return this.#run('registerBroker', args)
  }

  setDraining(...args: Args<'setDraining'>): Promise<Result<'setDraining'>> {
    return this.#run('setDraining', args)
  }

  alterUsers(...args: Args<'alterUsers'>): Promise<Result<'alterUsers'>> {
    return this.#run('alterUsers', args)
  }

  createToken(...args: Args<'createToken'>): Promise<Result<'createToken'>> {
    return this.#run('createToken', args)
  }

  changeToken(...args: Args<'changeToken'>): Promise<Result<'changeToken'>> {
    return this.#run('changeToken', args)
  }

  dropExpiredTokens(): Promise<Result<'dropExpiredTokens'>> {
    return this.#run('dropExpiredTokens', [])
  }

  alterClientQuotas(...args: Args<'alterClientQuotas'>): Promise<Result<'alterClientQuotas'>> {
    return this.#run('alterClientQuotas', args)
  }

  alterReassignments(...args: Args<'alterReassignments'>): Promise<CommandResult[]> {
    return this.#run('alterReassignments', args)
  }

  reportConfigurations(...args: Args<'reportConfigurations'>): Promise<CommandResult[]> {
    return this.#run('reportConfigurations', args)
  }

  changeTiers(...args: Args<'changeTiers'>): Promise<Result<'changeTiers'>> {
    return this.#run('changeTiers', args)
  }

  alterLinks(...args: Args<'alterLinks'>): Promise<Result<'alterLinks'>> {
    return this.#run('alterLinks', args)
  }

  changeBucketLease(...args: Args<'changeBucketLease'>): Promise<Result<'changeBucketLease'>> {
    return this.#run('changeBucketLease', args)
  }

  updateFeatures(...args: Args<'updateFeatures'>): Promise<Result<'updateFeatures'>> {
    return this.#run('updateFeatures', args)
  }

  catchUp(): Promise<Result<'catchUp'>> {
    return this.#run('catchUp', [])
  }

  async #run<Name extends CommandName>(name: Name, args: Args<Name>): Promise<Result<Name>> {
    const untilMs = this.#env.clock.monotonicMs() + LEADER_WAIT_MS_MAX
    for (;;) {
      const refused = await this.#attempt(name, args)
      if (refused.done) return refused.result
      if (this.#env.clock.monotonicMs() >= untilMs) return refused.result
      await this.#sleep(LEADER_RETRY_MS)
    }
  }

  /** Not done: nobody there decided anything, so that it may be tried again. */
  async #attempt<Name extends CommandName>(
    name: Name,
    args: Args<Name>,
  ): Promise<{ readonly done: boolean; readonly result: Result<Name> }> {
    const leader = this.#controller.controllerId
    if (leader === undefined || leader === this.#nodeId) {
      const result = await this.#local(name, args)
      return { done: !isNotController(result), result }
    }
    const refusal = this.#unknownThere(leader, name)
    if (refusal !== undefined) {
      return { done: !isNotController(refusal), result: refuse(name, args, refusal) }
    }
    let answer: CommandAnswer
    try {
      answer = decodeAnswer(await this.#link.call(leader, encodeCall({ name, args })))
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error)
      return { done: true, result: unconfirmed(name, args, why) }
    }
    const { result, offset } = answer
    if (isNotController(result)) return { done: false, result: result as Result<Name> }
    if (await this.#applied(offset)) return { done: true, result: result as Result<Name> }
    const late = 'this node has not caught up with it'
    return { done: true, result: unconfirmed(name, args, late) }
  }

  /** The leader's build may not have the command; undefined: it has. */
  #unknownThere(leader: NodeId, name: CommandName): CommandResult | undefined {
    const level = COMMAND_LEVELS[name]
    if (level === Level.FIRST) return undefined
    const build = this.#link.buildOf(leader)
    if (build === undefined) {
      return failed('NOT_CONTROLLER', `Node ${leader} has not reported its version yet.`)
    }
    if (build.levels.max >= level) return undefined
    const text = `Node ${leader} is the controller, and its version of Chronik does not support this operation. Upgrade that node first.`
    return failed('UNSUPPORTED_VERSION', text)
  }

  async #serve(body: Uint8Array): Promise<Uint8Array> {
    const { name, args } = decodeCall(body)
    const result = await this.#local(name, args as Args<typeof name>)
    return encodeAnswer({ result, offset: this.#controller.image.offset })
  }

  async #local<Name extends CommandName>(name: Name, args: Args<Name>): Promise<Result<Name>> {
    const command = this.#controller[name] as (...given: Args<Name>) => Promise<Result<Name>>
    const result = await command.apply(this.#controller, args)
    if (name === 'deleteTopics' && !isNotController(result)) await this.#heardByAll()
    return result
  }

  /**
   * Another topic may have the name as soon as the deletion is answered. Who had not heard of it would take what is said of the new
   * one for the old: a group's coordinator would drop offsets that it had acknowledged. A node that is not up has no controller,
   * and waits for one before it takes offsets; one that falls silent is waited for until that is so.
   */
  async #heardByAll(): Promise<void> {
    const { offset, brokers } = this.#controller.image
    const untilMs = this.#env.clock.monotonicMs() + HEARD_WAIT_MS_MAX
    const others = [...brokers.values()]
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => nodeId !== this.#nodeId && this.#link.isUp(nodeId))
    const heard = others.map(async (nodeId) => {
      while ((await this.#appliedBy(nodeId)) < offset) {
        if (this.#env.clock.monotonicMs() >= untilMs) return
        await this.#sleep(HEARD_RETRY_MS)
      }
    })
    await Promise.race([Promise.all(heard), this.#sleep(HEARD_WAIT_MS_MAX)])
  }

  /** -1: it does not say. */
  async #appliedBy(nodeId: NodeId): Promise<number> {
    try {
      const body = await this.#link.call(nodeId, encodeCall({ name: 'catchUp', args: [] }))
      return decodeAnswer(body).offset
    } catch {
      return -1
    }
  }

  /** False: not within the time. */
  #applied(offset: number): Promise<boolean> {
    if (this.#controller.image.offset >= offset) return Promise.resolve(true)
    return new Promise((resolve) => {
      const settle = (applied: boolean): void => {
        stop()
        timer.cancel()
        resolve(applied)
      }
      const stop = this.#controller.onChange(({ image }) => {
        if (image.offset >= offset) settle(true)
      })
      const timer = this.#env.timers.after(APPLIED_WAIT_MS_MAX, () => settle(false))
    })
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#env.timers.after(ms, resolve))
  }
}

const resultsOf = (result: unknown): CommandResult[] => (Array.isArray(result) ? result : [result]) as CommandResult[]

function isNotController(result: unknown): boolean {
  const results = resultsOf(result)
  return results.length > 0 && results.every(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER)
}

/** It may have been done, or may be yet: it must not be tried again in the client's name. */
function unconfirmed<Name extends CommandName>(name: Name, args: Args<Name>, why: string): Result<Name> {
  const error = failed('REQUEST_TIMED_OUT', `The change was not confirmed and may still take effect: ${why}.`)
  return refuse(name, args, error)
}

function refuse<Name extends CommandName>(name: Name, args: Args<Name>, error: CommandResult): Result<Name> {
  const refusal = refusals[name] as (error: CommandResult, ...given: Args<Name>) => Result<Name>
  return refusal(error, ...args)
}
