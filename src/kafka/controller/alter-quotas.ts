// Decides AlterClientQuotas (KIP-546), following Kafka's ClientQuotaControlManager.

import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { quotaEntityKey, quotaEntityProblem, quotaValueProblem } from '#foundation/security/client-quota.ts'
import { type CommandResult, commandResult, COMMAND_OK, commandError, validateOnlyOption } from './commands.ts'
import { type BatchCommandContext, defineBatchCommand } from './batch-command.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { quotaRecordFields } from './records/client-quota.ts'

/** The changes to the quotas of one user, client id or address. */
const quotaAlteration = json.object({
  entity: json.record(json.nullable(json.string)),
  /** A client may give NaN or Infinity as the value, which becomes null when the command is forwarded. */
  changes: json.array(json.object({ name: json.string, value: json.nullable(json.number), remove: json.boolean })),
})
export type QuotaAlteration = json.Infer<typeof quotaAlteration>

export const quotaCommands = {
  /** Each alteration is atomic. */
  alterClientQuotas: defineBatchCommand({
    args: json.tuple(json.array(quotaAlteration), validateOnlyOption),
    result: commandResult,
    refuse: (error) => error,
    keyOf: ({ entity }) => quotaEntityKey(entity),
    decide: decideAlterQuotas,
  }),
}

function decideAlterQuotas(
  state: MetadataState,
  alterations: readonly QuotaAlteration[],
  { twice, broker }: BatchCommandContext,
): CommandDecision<MetadataRecord, CommandResult[]> {
  const records: MetadataRecord[] = []
  const quotasMax = broker['chronik.quotas.max']
  let count = state.clientQuotas.size
  const response = alterations.map((alteration): CommandResult => {
    const { entity, changes } = alteration
    const problem = problemOf(alteration)
    if (problem !== undefined) return commandError('INVALID_REQUEST', `${problem}.`)
    const key = quotaEntityKey(entity)
    if (twice.has(key)) return commandError('INVALID_REQUEST', 'The request changes these quotas twice.')
    const before = state.clientQuotas.get(key)?.values ?? new Map<string, number>()
    const after = new Map(before)
    for (const { name, value, remove } of changes) {
      if (remove || value === null) after.delete(name)
      else after.set(name, value)
    }
    const isSame = after.size === before.size && [...after].every(([name, value]) => before.get(name) === value)
    if (isSame) return COMMAND_OK
    if (before.size === 0 && ++count > quotasMax) {
      const text = `The cluster has reached its limit of ${quotasMax} quota entities (chronik.quotas.max).`
      return commandError('POLICY_VIOLATION', text)
    }
    records.push({ type: 'clientQuota', ...quotaRecordFields(entity, after) })
    return COMMAND_OK
  })
  return { changes: records, response }
}

function problemOf({ entity, changes }: QuotaAlteration): string | undefined {
  const parts = Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName }))
  const problem = quotaEntityProblem(parts)
  if (problem !== undefined) return problem
  const names = new Set<string>()
  for (const { name, value, remove } of changes) {
    if (names.has(name)) return `The request changes ${name} twice`
    names.add(name)
    const refusal = remove ? undefined : quotaValueProblem(entity, name, value ?? Number.NaN)
    if (refusal !== undefined) return refusal
  }
  return undefined
}
