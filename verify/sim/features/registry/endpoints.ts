// The REST API of each simulated node, without HTTP. Schema workers take virtual time here, so that faults can strike during a check.

import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { RegistryErrorCode } from '#kafka/schema-registry/errors.ts'
import type { RegistryHttpRequest } from '#kafka/schema-registry/rest/api.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { Chronik } from '#node/server/chronik.ts'
import type { Client } from '../../client/client.ts'
import type { World } from '../../world/world.ts'

/** The result of a REST call. `unserved` certainly had no effect. `unknown` may have had one, or may still have one. */
export type RestReply =
  | { readonly kind: 'ok'; readonly json: unknown }
  | { readonly kind: 'refused'; readonly code: number }
  | { readonly kind: 'unserved' | 'unknown' }

export interface RestCall {
  /** A method, and a path with its query. */
  readonly line: string
  readonly body?: object | undefined
  /** By default, any node. */
  readonly nodeId?: number | undefined
}

const TIMEOUT_MS = 1_200
const UNKNOWN = { kind: 'unknown' } as const
const ASKER: Requester = {
  principal: { type: 'User', name: 'ANONYMOUS' },
  clientHost: '127.0.0.1',
  listener: 'HTTP',
  via: 'http',
}

export async function callRegistry(client: Client, { line, body, nodeId }: RestCall): Promise<RestReply> {
  const { world, chance } = client
  const node = nodeId === undefined ? chance.pick(world.cluster.nodes) : world.cluster.machines[nodeId - 1]!
  const service = node.running?.registry
  if (!node.isUp || service === undefined) return { kind: 'unserved' }
  const [method = '', path = '', query = ''] = line.split(/[ ?]/)
  const request = { method, path, query, body: body === undefined ? '' : JSON.stringify(body) }
  const { starts } = node
  world.operations += 1
  const late = client.sleep(TIMEOUT_MS).then(() => UNKNOWN)
  const answered = await Promise.race([answer(service, request), late])
  const reply = node.runs(starts) ? answered : UNKNOWN
  if (method === 'GET') return reply
  client.note(`${line} at node ${node.id}: ${JSON.stringify(reply).slice(0, 90)}`)
  if (reply.kind === 'ok') world.reach('change done', node.id)
  if (reply.kind === 'unknown') world.count('unknown outcomes')
  return reply
}

async function answer(service: Chronik['registry'], request: RegistryHttpRequest): Promise<RestReply> {
  const { status, body } = await service.answer(request, ASKER)
  if (typeof body !== 'string') throw new Error(`${request.path}: the list has several pages`)
  const json: unknown = JSON.parse(body)
  if (status === 200) return { kind: 'ok', json }
  const code = (json as { readonly error_code: number }).error_code
  const { timeout, forwardingFailed, noLeader, unavailable } = RegistryErrorCode
  if (code === timeout || code === forwardingFailed) return UNKNOWN
  if (code === noLeader || code === unavailable) return { kind: 'unserved' }
  return { kind: 'refused', code }
}

export function withSlowSchemaWorkers(world: World, env: Env, nodeId: number): Env {
  const chance = world.simulation.chance.split(`workers ${nodeId} ${world.nowMs}`)
  const workers: Env['workers'] = {
    start(...args) {
      const thread = env.workers.start(...args)
      return {
        stop: () => thread.stop(),
        async run(...job) {
          world.reach('check', nodeId)
          const isSlow = world.isFaulty && chance.chance(0.02)
          await sleepFor(env.timers, isSlow ? chance.between(50, 600) : chance.between(1, 4))
          return thread.run(...job)
        },
      }
    },
  }
  return { ...env, workers }
}
