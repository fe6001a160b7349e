// Quotas of clients are set and removed (KIP-546), as Kafka's ClientQuotaControlManager decides it.

import { Level, LEVEL_FEATURE } from '../base/format-level.ts'
import type { Decision } from '../replicated-log/state-machine.ts'
import { quotaEntityKey, quotaEntityProblem, quotaValueProblem } from '../security/client-quota.ts'
import { type CommandResult, DONE, failed, type QuotaAlteration } from './commands.ts'
import { levelOf } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { inQuotaRecord } from './records/client-quota.ts'

export function decideAlterQuotas(
  state: MetadataState,
  alterations: readonly QuotaAlteration[],
  { twice, quotasMax }: { readonly twice: ReadonlySet<string>; readonly quotasMax: number },
): Decision<MetadataRecord, CommandResult[]> {
  const records: MetadataRecord[] = []
  let count = state.clientQuotas.size
  const response = alterations.map((alteration): CommandResult => {
    const { entity, changes } = alteration
    const problem = problemOf(alteration)
    if (problem !== undefined) return failed('INVALID_REQUEST', `${problem}.`)
    const key = quotaEntityKey(entity)
    if (twice.has(key)) return failed('INVALID_REQUEST', 'The request changes these quotas twice.')
    if (levelOf(state) < Level.QUOTAS) return failed('UNSUPPORTED_VERSION', TOO_EARLY)
    const before = state.clientQuotas.get(key)?.values ?? new Map<string, number>()
    const after = new Map(before)
    for (const { name, value, remove } of changes) {
      if (remove) after.delete(name)
      else after.set(name, value)
    }
    const isSame = after.size === before.size && [...after].every(([name, value]) => before.get(name) === value)
    if (isSame) return DONE
    if (before.size === 0 && ++count > quotasMax) {
      const text = `The cluster has reached its limit of ${quotasMax} quota entities (chronik.quotas.max).`
      return failed('POLICY_VIOLATION', text)
    }
    records.push({ type: 'clientQuota', ...inQuotaRecord(entity, after) })
    return DONE
  })
  return { changes: records, response }
}

const TOO_EARLY = `The cluster cannot store quotas before ${LEVEL_FEATURE} is ${Level.QUOTAS}: run "chronik cluster upgrade".`

function problemOf({ entity, changes }: QuotaAlteration): string | undefined {
  const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))
  const problem = quotaEntityProblem(parts)
  if (problem !== undefined) return problem
  const names = new Set<string>()
  for (const { name, value, remove } of changes) {
    if (names.has(name)) return `The request changes ${name} twice`
    names.add(name)
    const refusal = remove ? undefined : quotaValueProblem(entity, name, value)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
