// Forwards commands to the active controller, and serves those that other nodes forward. A command's result waits until
// the calling node, too, has applied the change.

import type { NodeId } from '#foundation/base/brand.ts'
import { messageOfError } from '#foundation/base/error-text.ts'
import type { Clock, Timers } from '#foundation/env/env.ts'
import { poll, raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import { AccessChanges } from './access-changes.ts'
import {
  type CommandCall,
  decodeCommandResponse,
  decodeCommandCall,
  encodeCommandResponse,
  encodeCommandCall,
} from './call-codec.ts'
import { type AccountStamp, guardOfStamp } from './command-caller.ts'
import { type CommandArgsOf, type CommandName, COMMANDS, type CommandResultOf } from './command-table.ts'
import { type CommandResult, commandError, type DecisionGuard } from './commands.ts'
import type { NodeBuildLookup } from './levels.ts'
import type { MetadataView } from './metadata/metadata-view.ts'

/** The transport for controller calls between nodes. */
export interface ControllerTransport {
  /** Whether this node can reach `node`. */
  isUp(node: NodeId): boolean
  readonly buildOf: NodeBuildLookup
  /** Rejects if it is unknown whether the other node ran the command. */
  call(to: NodeId, body: Uint8Array): Promise<Uint8Array>
  onCall(handler: (from: NodeId, body: Uint8Array) => Promise<Uint8Array>): void
}

export type LocalCommandRunner = <Name extends CommandName>(
  name: Name,
  args: CommandArgsOf<Name>,
  guard: DecisionGuard | undefined,
) => Promise<CommandResultOf<Name>>

/** What the node that received a request knew when it authorized it. */
type Authorization = Pick<CommandCall, 'authorizedAt' | 'stamp'>

interface ForwarderOptions {
  readonly controller: Pick<MetadataView, 'image' | 'controllerId' | 'onChange'>
  readonly runLocally: LocalCommandRunner
  readonly nodeId: NodeId
  readonly env: { readonly clock: Clock; readonly timers: Timers }
  readonly link: ControllerTransport
}

/** How long a command waits for an active controller. */
const LEADER_WAIT_MS_MAX = 5_000
const LEADER_RETRY_MS = 20
/** How long a result waits for this node to apply the change. */
const APPLIED_WAIT_MS_MAX = 5_000
/**
 * How long to wait for unresponsive nodes to apply a change. By then, such a node has stopped trusting this controller.
 */
const HEARD_WAIT_MS_MAX = 3_000
const HEARD_RETRY_MS = 5

export class CommandForwarder {
  readonly #controller: ForwarderOptions['controller']
  readonly #runLocally: LocalCommandRunner
  readonly #nodeId: NodeId
  readonly #env: ForwarderOptions['env']
  readonly #link: ControllerTransport
  readonly #accessChanges: AccessChanges

  constructor({ controller, runLocally, nodeId, env, link }: ForwarderOptions) {
    this.#controller = controller
    this.#runLocally = runLocally
    this.#nodeId = nodeId
    this.#env = env
    this.#link = link
    this.#accessChanges = new AccessChanges(env.clock)
    // What was replayed before now may have ended with such a change.
    this.#accessChanges.applied(controller.image.offset)
    controller.onChange(({ image, accessRulesChanged, usersChanged }) => {
      if (accessRulesChanged || usersChanged) this.#accessChanges.applied(image.offset)
    })
    link.onCall((_from, body) => this.#serve(body))
  }

  async run<Name extends CommandName>(
    name: Name,
    args: CommandArgsOf<Name>,
    stamp?: AccountStamp,
  ): Promise<CommandResultOf<Name>> {
    const policy = { delay: LEADER_RETRY_MS, timeoutMs: LEADER_WAIT_MS_MAX }
    // Retries keep this offset, because the caller does not authorize them again.
    const authorization = { authorizedAt: this.#controller.image.offset, stamp: stamp ?? null }
    const attempt = () => this.#attempt(name, args, authorization)
    const { result } = await poll(this.#env, { ...policy, until: ({ done }) => done }, attempt)
    return result
  }

  /** `done` is false if no controller decided the command, so that it is safe to retry. */
  async #attempt<Name extends CommandName>(
    name: Name,
    args: CommandArgsOf<Name>,
    authorization: Authorization,
  ): Promise<{ readonly done: boolean; readonly result: CommandResultOf<Name> }> {
    const leader = this.#controller.controllerId
    if (leader === undefined || leader === this.#nodeId) {
      const result = await this.#local(name, args, authorization)
      return { done: !isNotController(result), result }
    }
    const command = COMMANDS[name]
    const refusal = this.#checkControllerSupport(leader, name)
    if (refusal !== undefined) {
      return { done: !isNotController(refusal), result: command.refuse(refusal, args) }
    }
    let why = 'this node has not caught up with it'
    try {
      const answer = decodeCommandResponse(
        await this.#link.call(leader, encodeCommandCall({ name, args, ...authorization })),
      )
      const result = json.check(command.result, answer.result, `${name} result`)
      if (isNotController(result)) return { done: false, result }
      if (await this.#waitUntilApplied(answer.offset)) return { done: true, result }
    } catch (error) {
      why = messageOfError(error)
    }
    // The command may have taken effect, or may still do so, so it must not be retried on the client's behalf.
    const unconfirmed = commandError(
      'REQUEST_TIMED_OUT',
      `The change was not confirmed and may still take effect: ${why}.`,
    )
    return { done: true, result: command.refuse(unconfirmed, args) }
  }

  /** Returns an error unless the controller is connected and supports the command. Nothing was sent, so a retry is safe. */
  #checkControllerSupport(leader: NodeId, name: CommandName): CommandResult | undefined {
    const build = this.#link.buildOf(leader)
    if (build === undefined) return commandError('NOT_CONTROLLER', `Node ${leader} has not reported its version yet.`)
    const { since } = COMMANDS[name]
    if (since === undefined || build.levels.max >= since) return undefined
    const text = `Node ${leader} is the controller, and its version of Chronik does not support this operation. Upgrade that node first.`
    return commandError('UNSUPPORTED_VERSION', text)
  }

  async #serve(body: Uint8Array): Promise<Uint8Array> {
    const { name, args, ...authorization } = decodeCommandCall(body)
    const result = await this.#local(name, args, authorization)
    return encodeCommandResponse({ result, offset: this.#controller.image.offset })
  }

  async #local<Name extends CommandName>(
    name: Name,
    args: CommandArgsOf<Name>,
    authorization: Authorization,
  ): Promise<CommandResultOf<Name>> {
    const { authorizedAt, stamp } = authorization
    // `catchUp` changes nothing, and is how a node that is behind learns what it lacks.
    if (name !== 'catchUp' && authorizedAt !== undefined && this.#accessChanges.isMissedAt(authorizedAt)) {
      const text = 'The node that received the request had not applied the latest ACLs and users. Try again.'
      return COMMANDS[name].refuse(commandError('NOT_CONTROLLER', text), args)
    }
    const result = await this.#runLocally(name, args, stamp ? guardOfStamp(stamp) : undefined)
    if (COMMANDS[name].waitsForAllNodes?.(args) === true && !isNotController(result)) await this.#waitForAllNodes()
    return result
  }

  /**
   * Waits until all reachable nodes have applied this node's metadata. Unreachable nodes can be skipped after the
   * timeout, because a node that has lost the controller accepts no offset commits until it finds one again.
   */
  async #waitForAllNodes(): Promise<void> {
    const { offset, brokers } = this.#controller.image
    const others = [...brokers.values()]
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => nodeId !== this.#nodeId && this.#link.isUp(nodeId))
    const policy = { delay: HEARD_RETRY_MS, timeoutMs: HEARD_WAIT_MS_MAX }
    const heard = others.map((nodeId) => poll(this.#env, policy, async () => (await this.#appliedBy(nodeId)) >= offset))
    await raceTimeout(this.#env.timers, Promise.all(heard), HEARD_WAIT_MS_MAX)
  }

  /** Returns the node's applied metadata offset, or -1 if the call fails. */
  async #appliedBy(nodeId: NodeId): Promise<number> {
    try {
      const body = await this.#link.call(nodeId, encodeCommandCall({ name: 'catchUp', args: [] }))
      return decodeCommandResponse(body).offset
    } catch {
      return -1
    }
  }

  /** Waits until this node has applied the metadata up to `offset`. Resolves with false on timeout. */
  #waitUntilApplied(offset: number): Promise<boolean> {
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
}

function isNotController(result: CommandResult | readonly CommandResult[]): boolean {
  const results = [result].flat()
  return results.length > 0 && results.every(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER)
}
