import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { DEAD_LETTER_TOPICS_CONFIG, TAKES_DEAD_LETTERS_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { userPrincipal } from '#foundation/security/identity/principal.ts'
import { HandlerAuthorizer } from '../access.ts'
import type { ApiContext } from '../context.ts'
import { configHandlers } from './configs.ts'

test('a caller who is denied a dead-letter topic as a copy can not untie it from its source', async () => {
  const image = {
    topics: new Map([['dlq.all', { configs: new Map([[TAKES_DEAD_LETTERS_CONFIG, 'true']]) }]]),
    groupConfigs: new Map([['workers', new Map([[DEAD_LETTER_TOPICS_CONFIG, 'pay:dlq.all']])]]),
  }
  const here = {
    controller: { image, brokerConfigs: () => resolveBrokerConfigs({ staticBroker: new Map() }) },
  } as unknown as ApiContext
  const { may } = new HandlerAuthorizer({
    requester: { principal: userPrincipal('carl'), clientHost: '::1', listener: 'HTTP' },
    authorizer: { ...ALLOWS_ALL, isDeniedAsCopy: (_requester, topic) => topic === 'dlq.all' },
  })
  const rest = [here, may, undefined as never, undefined as never] as const
  const ofTopic = { params: { name: 'dlq.all' }, body: { unset: [TAKES_DEAD_LETTERS_CONFIG] } }
  const ofGroup = { params: { id: 'workers' }, body: { unset: [DEAD_LETTER_TOPICS_CONFIG] } }
  const denial = { status: 403, message: /needs the Read ACL on dlq\.all/ }
  await assert.rejects(async () => configHandlers.changeTopicConfigs(ofTopic as never, ...rest), denial)
  await assert.rejects(async () => configHandlers.changeGroupConfigs(ofGroup as never, ...rest), denial)
})
