// Planted bugs of order by key.

import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { topicPolicies } from '#foundation/base/config/topic/topic-policy.ts'
import { DeliveryWindow } from '#kafka/share/delivery/delivery-window.ts'
import { KeyOrder } from '#kafka/share/delivery/key-order.ts'
import { KeyScanner } from '#kafka/share/delivery/key-scanner.ts'
import { PackedBatches } from '#kafka/share/state/packed-batches.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod, undoAll } from '../../world/replace.ts'

const ALONE = { tiers: false, keyOrder: { copy: 'none', beginsLate: false } } as const
const FAILOVERS = { ...ALONE, faults: ['kill-leader', 'kill-leader', 'depose-leader'] } as const

/** Leaves the bug to the judge. */
const withoutAssertion = (): (() => void) => replaceMethod(KeyOrder.prototype, 'assertHead', () => undefined)

function withPolicy(changes: object): () => void {
  const before = topicPolicies[SHARE_ORDERING_CONFIG]
  Object.assign(topicPolicies, { [SHARE_ORDERING_CONFIG]: { ...before, ...changes } })
  return () => void Object.assign(topicPolicies, { [SHARE_ORDERING_CONFIG]: before })
}

export const KEY_ORDER_BUGS: readonly Bug[] = [
  {
    name: 'keys-ignored',
    what: 'R9.23: an ordered topic is delivered as if no record had a key',
    needs: ALONE,
    plant: () => replaceMethod(KeyScanner.prototype, 'keysOf', () => () => null),
  },
  {
    name: 'key-freed-before-durable',
    what: 'R9.23: a key is freed when the write that finishes its head begins',
    needs: ALONE,
    plant: () =>
      replaceMethod(KeyOrder.prototype, 'onWriteBegun', (self, original) => {
        const write = original()
        self.onDurable(write)
        return write
      }),
  },
  {
    name: 'start-passes-blocked',
    what: 'blocked records do not hold back the start offset',
    needs: ALONE,
    plant: () => replaceGetter(KeyOrder.prototype, 'firstBlocked', () => Infinity),
  },
  {
    name: 'backoff-keys-forgotten',
    what: 'R9.23: a new leader does not learn the keys of the records in a back-off',
    nodes: 3,
    needs: FAILOVERS,
    plant: () =>
      undoAll(
        withoutAssertion(),
        replaceMethod(PackedBatches.prototype, 'within', () => []),
        replaceMethod(PackedBatches.prototype, 'firstFrom', () => Infinity),
      ),
  },
  {
    name: 'strays-not-blocked',
    what: 'R9.23: a record that was delivered before the order began is retried out of turn',
    needs: { tiers: false, keyOrder: { copy: 'none', beginsLate: true } },
    plant: () =>
      undoAll(
        withoutAssertion(),
        replaceMethod(KeyOrder.prototype, 'blockStrays', () => undefined),
      ),
  },
  {
    name: 'late-acknowledgement-confirmed',
    what: 'R9.23: an acknowledgement below the start offset succeeds without the lock',
    needs: ALONE,
    plant: () =>
      replaceMethod(DeliveryWindow.prototype, 'acknowledge', (self, original, args) => {
        const { rules } = self
        self.rules = { ...rules, isOrdered: false }
        const refusal = original(...args)
        self.rules = rules
        return refusal
      }),
  },
  {
    name: 'link-drops-order',
    what: 'a link does not copy the config that orders a topic',
    needs: { tiers: false, keyOrder: { copy: 'failover', beginsLate: false } },
    plant: () => withPolicy({ link: 'never' }),
  },
]
