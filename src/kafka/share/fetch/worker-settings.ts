// Replaces a share group's configured settings with the options that its workers send in their fetches, which override
// the configs (`delivery-rules.ts`). Only the workers' share sessions have them.

import type { ShareSetting } from '#foundation/base/config/topic/share-settings.ts'
import { PUSH_GROUP_PREFIX } from '#foundation/base/features/push-terms.ts'
import { UNKNOWN_SETTING } from '#foundation/base/features/queue-states.ts'
import { ownWaitMaxMsOf, type ShareDeliveryConfig } from '../delivery/delivery-rules.ts'
import type { ShareSession } from './share-sessions.ts'

type Worker = Pick<ShareSession, 'retry' | 'limiter'>
/** The worker's option, and its value if the worker has set it. */
type Override = readonly [option: string, valueOf: (worker: Worker, rules: ShareDeliveryConfig) => number | undefined]

/** The most values that are listed for one setting, if the workers disagree. */
const VALUES_MAX = 4

/** By the group config that they override. */
const OVERRIDES: Readonly<Record<string, Override>> = {
  'share.delivery.count.limit': ['attempts', ({ retry }) => retry.attempts || undefined],
  'chronik.share.retry.backoff.ms': ['backoff', ({ retry }) => retry.parsedBackoff?.delayMs],
  'chronik.share.retry.backoff.max.ms': [
    'backoff',
    ({ retry: { parsedBackoff } }, rules) => parsedBackoff && ownWaitMaxMsOf(rules, parsedBackoff),
  ],
}

const distinct = (values: readonly (number | string | undefined)[]): string[] =>
  [...new Set(values.filter((value) => value !== undefined).map(String))].toSorted().slice(0, VALUES_MAX)

/** A configured setting stays if a worker lacks the option, or if no worker is connected. */
export function withWorkerOptions(
  configured: readonly ShareSetting[],
  { groupId, rules }: { readonly groupId: string; readonly rules: ShareDeliveryConfig },
  workers: readonly Worker[],
): ShareSetting[] {
  const source = groupId.startsWith(PUSH_GROUP_PREFIX) ? 'endpoint' : 'worker'
  const replaced = configured.flatMap((setting): ShareSetting[] => {
    const override = OVERRIDES[setting.groupConfig]
    if (override === undefined) return [setting]
    const [config, valueOf] = override
    // An endpoint always sends its options, so the configs never apply to it.
    if (workers.length === 0)
      return [source === 'endpoint' ? { ...setting, value: UNKNOWN_SETTING, source, config } : setting]
    const values = workers.map((worker) => valueOf(worker, rules))
    const own = distinct(values).map((value): ShareSetting => ({ ...setting, value, source, config }))
    return values.includes(undefined) ? [setting, ...own] : own
  })
  // A limiter applies in addition to the topic's rate limit.
  const rates = distinct(workers.map(({ limiter }) => limiter && `${limiter.max} in ${limiter.durationMs} ms`))
  const config = source === 'endpoint' ? 'rate' : 'limiter'
  return [
    ...replaced,
    ...rates.map((value): ShareSetting => ({ name: 'own rate limit', value, source, config, groupConfig: '' })),
  ]
}
