import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { HttpRequest } from '#foundation/env/http.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'
import { API_PATH } from '../api-path.ts'
import type { Caller } from './access.ts'
import { type ApiContext, startupApiContext } from './context.ts'
import { apiRouter } from './router.ts'

const caller = {
  requester: { principal: ANONYMOUS, clientHost: '', listener: '' },
  authorizer: ALLOWS_ALL,
  visit: { holds: true, who: { by: 'nothing', ways: [] } },
} as unknown as Caller

test('the routes that set up a topic or a group on first use send those commands as their caller', async () => {
  const { log, timers } = new Simulation(1).host('node').boot()
  const route = apiRouter(log)
  const starting = startupApiContext({ timers } as ApiContext, () => 'no handler needs to run')
  const commandCallerOf = async (path: string, body: object): Promise<CommandCaller | undefined> => {
    const found: (CommandCaller | undefined)[] = []
    const onBehalfOf: ApiContext['onBehalfOf'] = (_requester, commandCaller) => {
      found.push(commandCaller)
      return { context: starting, close: () => {} }
    }
    const request = { method: 'POST', path: API_PATH + path, query: {}, headers: {}, body: JSON.stringify(body) }
    const { status } = await route(request as unknown as HttpRequest, { onBehalfOf } as ApiContext, caller)
    assert.deepEqual([status, found.length], [503, 1], path)
    return found[0]
  }
  assert.equal((await commandCallerOf('/topics/t/schedules', { delayMs: 1, value: 'v' }))?.principal, ANONYMOUS)
  assert.equal((await commandCallerOf('/groups/g/receive', { topic: 't' }))?.principal, ANONYMOUS)
  assert.equal(await commandCallerOf('/topics/t/records', { value: 'v' }), undefined)
})

test('a repeated path is routed by its own method and query', async () => {
  const { log, timers } = new Simulation(1).host('node').boot()
  const route = apiRouter(log)
  const context = startupApiContext({ timers } as ApiContext, () => 'no handler needs to run')
  const statuses = []
  for (const line of ['POST ', 'DELETE ', 'POST no=1', 'POST no=1', 'POST key=1']) {
    const [method = '', query = ''] = line.split(' ')
    const request = { method, path: `${API_PATH}/topics/t/events`, query, headers: {}, body: '', remoteHost: '' }
    statuses.push((await route(request, context, caller)).status)
  }
  assert.deepEqual(statuses, [503, 405, 400, 400, 503])
})
