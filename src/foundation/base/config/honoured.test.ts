// Checks that every settable config has an effect, meaning that some code outside the config tables reads it.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { brokerConfigs } from './broker/broker-configs.ts'
import type { AnyConfigDefinition } from './definition.ts'
import { PROTECTED_DEFAULTS_CONFIG } from './topic/deletion-protection.ts'
import { groupConfigs } from './group/group-configs.ts'
import { groupDefaultConfigs } from './group/group-default-configs.ts'
import { KERBEROS_CONFIGS } from './security/kerberos-configs.ts'
import { SHARED_NAMES_CONFIG } from './security/oauth-provider-configs.ts'
import { topicConfigs } from './topic/topic-configs.ts'

const SOURCE = join(import.meta.dirname, '../../..')

/**
 * These configs limit unflushed data and warm-up tasks. Chronik fsyncs before it acknowledges, and assigns no warm-up
 * tasks, so no code needs to read them.
 */
const ALWAYS_SATISFIED: ReadonlySet<string> = new Set(['flush.messages', 'flush.ms', 'streams.num.warmup.replicas'])

/** These configs tune how Kafka handles its files, and promise a client nothing. */
const FILE_TUNING: ReadonlySet<string> = new Set([
  'file.delete.delay.ms',
  'preallocate',
  'segment.index.bytes',
  'segment.jitter.ms',
])

/** Returns the source text of the config module (`tables`) or of all other modules (`others`). */
function sources(which: 'tables' | 'others'): string {
  const files = readdirSync(SOURCE, { recursive: true, encoding: 'utf8' })
  return files
    .filter((path) => path.endsWith('.ts') && !path.endsWith('.test.ts'))
    .filter((path) => path.includes(join('base', 'config')) === (which === 'tables'))
    .filter((path) => !path.includes('testing'))
    .map((path) => readFileSync(join(SOURCE, path), 'utf8'))
    .join('\n')
}

/** Whether any value but the default is accepted. */
function canBeSet(definition: AnyConfigDefinition): boolean {
  const others = definition.values ?? (definition.type === 'boolean' ? ['true', 'false'] : undefined)
  if (typeof definition.default === 'number') {
    return definition.refuse(definition.default + 1) === undefined
  }
  if (typeof definition.default === 'boolean') {
    return definition.refuse(!definition.default) === undefined
  }
  if (others === undefined) {
    return definition.refuse(definition.type === 'list' ? ['x'] : 'User:x') === undefined
  }
  return others.some((value) => {
    const given = definition.type === 'list' ? [value] : value
    return value !== definition.defaultText && definition.refuse(given) === undefined
  })
}

test('every config that can be set is read by the node', () => {
  const [tables, others] = [sources('tables'), sources('others')]
  const constants = new Map(
    Object.entries<string>(KERBEROS_CONFIGS).map(([key, name]) => [name, `KERBEROS_CONFIGS.${key}`]),
  )
  constants.set(SHARED_NAMES_CONFIG, 'sharesName(')
  constants.set('chronik.webhook.signature.required', 'configs[SIGNATURE_REQUIRED_CONFIG]')
  const isRead = (name: string) =>
    others.includes(constants.get(name) ?? `'${name}'`) || tables.includes(`config['${name}']`)
  // The defaults and bounds of group configs take effect through the group configs.
  const isGroupDefault = (name: string) =>
    Object.hasOwn(groupDefaultConfigs, name) ||
    Object.values(groupConfigs).some(({ synonyms }) => synonyms[0]?.name === name)
  const unread = (name: string) =>
    !isRead(name) && !ALWAYS_SATISFIED.has(name) && !FILE_TUNING.has(name) && !isGroupDefault(name)
  const settable = [brokerConfigs, topicConfigs, groupConfigs]
    .flatMap((table) => Object.entries<AnyConfigDefinition>(table))
    // The controller refuses every request that sets the recorded defaults.
    .filter(([name, definition]) => canBeSet(definition) && name !== PROTECTED_DEFAULTS_CONFIG)
  assert.ok(settable.length > 35, `only ${settable.length} configs can be set`)
  assert.deepEqual(
    settable.map(([name]) => name).filter((name) => unread(name)),
    [],
  )
  assert.equal(unread('no.such.config'), true)
})
