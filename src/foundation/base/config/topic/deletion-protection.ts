// The configs of deletion protection (decision 0156). The controller enforces it in
// `controller/topic-rules/protection.ts`.

import { booleanConfig, stringConfig } from '../definition.ts'

export const PROTECTION_CONFIG = 'chronik.deletion.protection'
export const PROTECTED_DEFAULTS_CONFIG = 'chronik.deletion.protection.defaults'

export const deletionProtectionConfigs = {
  [PROTECTION_CONFIG]: booleanConfig({
    default: false,
    documentation:
      'Whether the cluster refuses to delete the topic or its records, and any change of configs that would delete ' +
      'more. Only setting it to false, alone, removes the protection.',
  }),
  [PROTECTED_DEFAULTS_CONFIG]: stringConfig({
    default: '',
    documentation:
      'The static broker configs for retention and compaction at the time when the topic was protected. The cluster ' +
      'sets it. A node that starts with values that would delete more applies these to the topic instead.',
  }),
}

type Overrides = ReadonlyMap<string, string | null>

const isTrue = (text: string | null | undefined): boolean => text?.trim().toLowerCase() === 'true'

export const asksForProtection = (overrides: Overrides): boolean => isTrue(overrides.get(PROTECTION_CONFIG))

/** Whether these changes of overrides end a protection, and with it the recorded defaults. Null removes an override. */
export const liftsProtection = (changes: Overrides): boolean =>
  changes.has(PROTECTION_CONFIG) && !asksForProtection(changes)

/**
 * The protection of a restored topic begins when its restore ends, because a restore trims the topic and may have to
 * start again.
 */
export const isProtected = (overrides: Overrides): boolean =>
  asksForProtection(overrides) && !isTrue(overrides.get('chronik.restoring'))

/** The value of `PROTECTED_DEFAULTS_CONFIG`, such as `log.cleanup.policy=compact,delete;log.retention.hours=720`. */
export const formatProtectedDefaults = (staticBroker: Iterable<readonly [string, string]>): string =>
  Array.from(staticBroker, ([name, value]) => `${name}=${value.trim()}`).join(';')

export function protectedDefaultsOf(overrides: Overrides): ReadonlyMap<string, string> {
  const entries = (overrides.get(PROTECTED_DEFAULTS_CONFIG) ?? '').matchAll(/([^=;]+)=([^;]*)/g)
  return new Map(Array.from(entries, ([, name, value]) => [name!, value!]))
}

export const protectedTopicMessage = (topic: string): string =>
  `topic ${topic} is protected: first set ${PROTECTION_CONFIG}=false on it, in a request of its own`

/** It names no topic, because deleting a group needs no ACL on its topics. */
export const GROUP_HAS_PROTECTED_JOBS =
  'The group has unfinished or failed jobs in a protected queue, which retention would delete without its offsets: ' +
  `run the jobs, or first set ${PROTECTION_CONFIG}=false on the queue.`
