// Replication.tla as a model for TLC.

import type { TlcCheck, Model } from '../model.ts'
import { describeTrace } from './trace.ts'
import { type Bounds, randomDepthMax, largeSearchScopes, defaultSearchScopes, type Step, variants } from './variants.ts'

export const replicationModel: Model = {
  name: 'replication',
  sound: (large) =>
    (large ? largeSearchScopes : defaultSearchScopes).map(({ bounds, random, isCheap = false }) => ({
      ...check('sound', bounds, []),
      isCheap,
      random: random === undefined ? undefined : { behaviours: random, depth: randomDepthMax },
    })),
  variants: variants.map(({ name, law, breaks, bounds, script }) => ({
    ...check(name, bounds, script),
    name,
    breaks: `${breaks} (${law})`,
    scripted: script.length,
  })),
  describeTrace,
}

function check(rules: string, bounds: Bounds, script: readonly Step[]): TlcCheck {
  return {
    within: describeBounds(bounds),
    library: import.meta.dirname,
    module: moduleOf(bounds, script),
    configuration: configurationOf(rules, bounds, script),
  }
}

function describeBounds(bounds: Bounds): string {
  const count = (n: number, what: string) => `${n} ${what}${n === 1 ? '' : 's'}`
  const parts = [
    count(bounds.voters, 'voter'),
    count(bounds.epochs, 'epoch'),
    count(bounds.records, 'record'),
    `${bounds.unsynced} unsynced`,
  ]
  if (bounds.slowFollowers) parts.push('separate follower fsyncs')
  if (bounds.compacted === true) parts.push('log resets')
  if (bounds.damages > 0) parts.push(count(bounds.damages, bounds.rollbacks === true ? 'rollback' : 'damage'))
  return parts.join(', ')
}

function nodesOf(bounds: Bounds): string[] {
  return ['a', 'b', 'c', 'd', 'e'].slice(0, bounds.voters)
}

/** Returns the text of MC.tla, which declares the voters and the script. */
function moduleOf(bounds: Bounds, script: readonly Step[]): string {
  const quoted = script.map(([action, ...args]) => `<<${[`"${action}"`, ...args.map(String)].join(', ')}>>`)
  return `---- MODULE MC ----
EXTENDS Replication
CONSTANTS ${nodesOf(bounds).join(', ')}
FirstSteps == <<${quoted.join(',\n  ')}>>
Symmetry == Permutations(Nodes)
====
`
}

/**
 * Returns the text of MC.cfg. Variants with a broken rule are checked only against externally visible properties; the correct rules
 * are also checked against internal invariants.
 */
function configurationOf(rules: string, bounds: Bounds, script: readonly Step[]): string {
  const sound = rules === 'sound'
  return `${nodesOf(bounds)
    .map((name) => `CONSTANT ${name} = ${name}`)
    .join('\n')}
CONSTANTS
  Nodes = {${nodesOf(bounds).join(', ')}}
  None = None
  MaxEpoch = ${bounds.epochs}
  MaxOffset = ${bounds.records}
  MaxUnsynced = ${bounds.unsynced}
  MaxDamages = ${bounds.damages}
  Rollbacks = ${bounds.rollbacks === true ? 'TRUE' : 'FALSE'}
  SlowFollowers = ${bounds.slowFollowers ? 'TRUE' : 'FALSE'}
  Compacted = ${bounds.compacted === true ? 'TRUE' : 'FALSE'}
  Variant = "${rules}"
  Script <- FirstSteps
SPECIFICATION Spec
VIEW View
CHECK_DEADLOCK FALSE
INVARIANTS OneLeaderPerEpoch NoRecordLost CommitsAgree
${sound ? 'INVARIANTS LogMatching LeaderCompleteness CommitIsDurable\nPROPERTY CommitStays' : ''}
${script.length === 0 ? 'SYMMETRY Symmetry' : ''}
`
}
