// The lines of a server.properties that version 0.2.0 skipped, because it lacked their features. A node that started with them must start
// after its upgrade too, so one that can't be applied is reported, and its setting keeps the default.

import { groupDefaultConfigs, groupDefaultsProblem } from '../../base/config/group-default-configs.ts'
import { parseConfig } from '../../base/config/parse.ts'
import { findSetting } from './options.ts'

const PREFIXES = [
  ...['group.consumer.', 'group.share.', 'share.coordinator.', 'errors.deadletterqueue.'],
  ...['transaction.', 'transactional.id.expiration.ms'],
  ...['log.remote.copy.lag.', 'max.decompressed.message.bytes'],
]

const BUILT_IN_ASSIGNOR = /^org\.apache\.kafka\.coordinator\.group\.assignor\.(Uniform|Range|Simple)Assignor$/

export function isLenientSetting(key: string): boolean {
  return PREFIXES.some((prefix) => key.startsWith(prefix))
}

/** Translates the lenient settings of `content`, and deletes those that can't be applied. Returns the reasons, by setting. */
export function applyLenientSettings(content: Map<string, string>): Map<string, string> {
  const skipped = new Map<string, string>()
  const skip = (key: string, problem: string): void => {
    content.delete(key)
    skipped.set(key, `${problem}; the default is used`)
  }
  for (const [key, given] of content) {
    const definition = isLenientSetting(key) ? findSetting(key)?.definition : undefined
    if (definition === undefined) continue
    const text = translated(key, given)
    const parsed = parseConfig(key, definition, text)
    if (parsed.ok) content.set(key, text)
    else skip(key, parsed.message)
  }
  // The defaults are mutually consistent, so every problem names a setting from the file.
  for (;;) {
    const problem = groupDefaultsProblem((name) => Number(content.get(name) ?? groupDefaultConfigs[name].default))
    const key = problem?.split(' ').find((word) => content.has(word))
    if (problem === undefined || key === undefined) return skipped
    skip(key, problem)
  }
}

/** Kafka ignores the case of the policy, and also takes the class names of its assignors. */
function translated(key: string, text: string): string {
  if (key === 'group.consumer.migration.policy') return text.toLowerCase()
  if (!key.endsWith('.assignors')) return text
  const names = text.split(',').map((name) => name.trim())
  return names.map((name) => BUILT_IN_ASSIGNOR.exec(name)?.[1]?.toLowerCase() ?? name).join(',')
}
