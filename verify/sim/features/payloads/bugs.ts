// Planted bugs of payload validation.

import { payloadRulesOf } from '#foundation/base/features/payload-rules.ts'
import { PayloadChecks } from '#kafka/broker/produce/payloads.ts'
import { Partition } from '#kafka/partition/partition.ts'
import type { PayloadResult } from '#kafka/schema-registry/payloads/batch-check.ts'
import { PayloadSchemaCache } from '#kafka/schema-registry/payloads/schema-cache.ts'
import { PayloadValidator } from '#kafka/schema-registry/payloads/validator.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

const whenBusy = (instead: PayloadResult) => () =>
  replaceMethod(PayloadValidator.prototype, 'validate', async (_self, original, args) => {
    const result = await original(...args)
    return result.kind === 'busy' ? instead : result
  })

export const PAYLOAD_BUGS: readonly Bug[] = [
  {
    name: 'cached-versions-reject',
    what: "a payload is rejected by the cached list of its subject's versions",
    nodes: 1,
    plant: () =>
      replaceMethod(PayloadSchemaCache.prototype, 'lookUp', (self, original, [scope, ref, after]) => {
        const cached = self.trusted(scope).get(ref)
        return cached === undefined ? original(scope, ref, after) : Promise.resolve(cached)
      }),
  },
  {
    name: 'unchecked-payload-appended',
    what: 'a batch is appended when its payloads cannot be checked in time',
    nodes: 1,
    plant: whenBusy({ kind: 'checked', records: 1, invalid: 0, errors: [], last: undefined, uses: [] }),
  },
  {
    name: 'unchecked-payload-rejected',
    what: 'a batch is rejected for good when its payloads cannot be checked in time',
    nodes: 1,
    plant: whenBusy({ kind: 'exhausted', message: 'it took too long' }),
  },
  {
    name: 'verdict-outlives-configs',
    what: "a verdict counts although the topic's configs have changed during the check",
    nodes: 1,
    plant: () => {
      const partitions = new WeakMap<Uint8Array, Partition>()
      const undos = [
        replaceMethod(PayloadChecks.prototype, 'begin', (_self, original, args) => {
          partitions.set(args[1], args[0])
          original(...args)
        }),
        replaceMethod(PayloadChecks.prototype, 'verdictOf', (_self, original, [batch]) => {
          const [verdict, partition] = [original(batch), partitions.get(batch)]
          return (
            verdict &&
            partition && { ...verdict, duties: payloadRulesOf(partition.topic, partition.config, 'reject').key }
          )
        }),
      ]
      return () => undos.forEach((undo) => undo())
    },
  },
  {
    name: 'overdue-result-lost',
    what: 'the retry of a batch never gets the result of its slow check',
    nodes: 1,
    plant: (chance) =>
      replaceMethod(PayloadValidator.prototype, 'validate', (_self, original, [batch, wait]) =>
        original({ ...batch, exemptHeader: `retry ${chance.between(0, 1e9)}` }, wait),
      ),
  },
  {
    name: 'duplicate-counted',
    what: 'warn counts the retry of a stored batch again',
    nodes: 1,
    plant: () =>
      replaceMethod(Partition.prototype, 'produce', (_self, original, args) => {
        const result = original(...args)
        if (result.kind === 'refused' || result.baseOffset === undefined) return result
        const { isDuplicate: _, ...asNew } = result
        return asNew
      }),
  },
]
