// The metadata record that replaces a topic's webhook secrets. Null removes them.

import { assert } from '#foundation/base/assert.ts'
import { field, int64, int8, nullable, string, struct, uuid } from '#foundation/protocol/schema.ts'
import { type Webhook, WEBHOOK_SCHEMES } from '#foundation/security/webhooks/webhook.ts'
import { defineRecord, recordFormat } from './definition.ts'
import { topicOf } from './topics.ts'

const SECRET_FIELDS = [field('text', string), field('createdMs', int64), field('by', string)] as const

export const webhookRecord = defineRecord({
  id: 60,
  isSecret: true,
  form: recordFormat('WebhookRecord', [
    field('topicId', uuid),
    field(
      'webhook',
      nullable(
        struct([
          field('scheme', int8),
          field('current', struct(SECRET_FIELDS)),
          field('previous', nullable(struct([...SECRET_FIELDS, field('expiresMs', int64)]))),
        ]),
      ),
    ),
  ]),
  apply: (state, { topicId, webhook }) => {
    const { id } = topicOf(state, topicId)
    if (webhook === null) return { ...state, webhooks: state.webhooks.without(id) }
    const scheme = WEBHOOK_SCHEMES[webhook.scheme]
    assert(scheme !== undefined, () => `no webhook scheme ${webhook.scheme}`)
    return { ...state, webhooks: state.webhooks.with(id, { ...webhook, scheme }) }
  },
  snapshot: {
    ofTopic: ({ id: topicId }, { webhooks }) => {
      const webhook = webhooks.get(topicId)
      return webhook === undefined ? [] : [{ topicId, webhook: webhookRecordFields(webhook) }]
    },
  },
  changes: 'nothing',
})

export const webhookRecordFields = (webhook: Webhook) => ({
  ...webhook,
  scheme: WEBHOOK_SCHEMES.indexOf(webhook.scheme),
})
