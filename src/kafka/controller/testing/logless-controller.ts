// Test support: the controller's commands on a state in memory, where every decision is committed at once.

import { asNodeId } from '#foundation/base/brand.ts'
import { resolveBrokerConfigs, resolveTopicConfigs } from '#foundation/base/config/resolve.ts'
import { aclReachOf } from '#foundation/base/features/acl-reach.ts'
import type { Timers } from '#foundation/env/env.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import { CommandMethods, COMMANDS } from '../command-table.ts'
import type { CommandHost } from '../commands.ts'
import { applyRecord, EMPTY_METADATA, type MetadataState } from '../metadata/metadata-state.ts'

export class LoglessController extends CommandMethods {
  state: MetadataState = EMPTY_METADATA
  nowMs = 1_000
  /** The number of list results that were decided in each event loop turn. */
  readonly resultsPerTurn: number[] = [0]
  readonly #staticBroker: ReadonlyMap<string, string>
  #ids = 0

  constructor(configs: Readonly<Record<string, string>> = {}) {
    super((name, args) => COMMANDS[name].run(this.#host(), args))
    this.#staticBroker = new Map(Object.entries(configs))
  }

  #host(): CommandHost {
    const staticBroker = this.#staticBroker
    const soon: Timers['soon'] = (callback) => {
      this.resultsPerTurn.push(0)
      return new NodeTimers().soon(callback)
    }
    return {
      timers: { soon },
      producerIds: {},
      machine: {
        state: this.state,
        read: (answer) => Promise.resolve({ kind: 'done', response: answer(this.state, this.nowMs) }),
        submit: (decide) => {
          const { changes, response } = decide(this.state, this.nowMs)
          this.state = changes.reduce(applyRecord, this.state)
          const { response: results } = response as { readonly response?: unknown }
          if (Array.isArray(results)) this.resultsPerTurn[this.resultsPerTurn.length - 1]! += results.length
          return Promise.resolve({ kind: 'done', response })
        },
      },
      contextOf: () => ({
        nodes: [{ nodeId: asNodeId(1), rack: null, up: true }],
        founders: [asNodeId(1)],
        aclReach: aclReachOf(this.state.features),
        buildOf: () => undefined,
        broker: resolveBrokerConfigs({ staticBroker }),
        brokerLayers: { staticBroker },
        tiering: { hasObjectStore: false, inForce: (topic) => resolveTopicConfigs({ staticBroker, topic }) },
        bounds: { refused: () => undefined },
        newId: () => `id-${++this.#ids}`,
        randomBytes: (count) => new Uint8Array(count),
        nowMs: this.nowMs,
        era: 0,
      }),
    }
  }
}
