// Controller commands that create and delete ACLs. One command may cover thousands of ACLs, so they are processed in
// chunks.

import { json } from '#foundation/protocol/json.ts'
import {
  type AclBinding,
  type AclBindingFilter,
  aclFilterProblem,
  aclLengthProblem,
  aclBindingProblem,
} from '#foundation/security/acls/acl-binding.ts'
import { subnetProblem } from '#foundation/security/acls/subnet-acls.ts'
import {
  type CommandContext,
  type CommandHost,
  type CommandResult,
  commandResult,
  type MetadataDecision,
  defineCustomCommand,
  COMMAND_OK,
  commandError,
  resultOfFailedOutcome,
  COMMAND_RESULT_FIELDS,
  submitDecision,
} from './commands.ts'
import { defineBatchCommand } from './batch-command.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'

const ACL_CODES = {
  resourceType: json.integer,
  patternType: json.integer,
  operation: json.integer,
  permission: json.integer,
}
const aclBinding: json.Type<AclBinding> = json.object({
  ...ACL_CODES,
  resourceName: json.string,
  principal: json.string,
  host: json.string,
})
const aclFilter: json.Type<AclBindingFilter> = json.object({
  ...ACL_CODES,
  resourceName: json.nullable(json.string),
  principal: json.nullable(json.string),
  host: json.nullable(json.string),
})

/** `rules` are the ACLs that the filter matched and that are deleted; none on an error. */
const deleteAclsResult = json.object({ ...COMMAND_RESULT_FIELDS, rules: json.array(aclBinding) })
type DeleteAclsResult = json.Infer<typeof deleteAclsResult>

/** Adds or removes ACLs. Adding an existing ACL or removing a missing one is not an error. */
const setAcls = (isThere: boolean) =>
  defineBatchCommand({
    args: json.tuple(json.array(aclBinding)),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, rules, context) => decide(state, rules, isThere, context),
  })

export const aclCommands = {
  createAccessRules: setAcls(true),
  deleteAccessRules: defineCustomCommand({
    args: json.tuple(json.array(aclFilter)),
    result: json.array(deleteAclsResult),
    refuse: (error, [filters]) => filters.map(() => ({ ...error, rules: [] })),
    run: (host, [filters]) => deleteMatching(host, filters),
  }),
}

/** Every filter's result lists its matches, so overlapping filters multiply the response. */
const REPEATED_MATCHES_MAX = 100_000
const TOO_MANY_MATCHES = `The earlier filters of this request overlap in more than ${REPEATED_MATCHES_MAX} ACLs`

/** Returns each filter's matches, or undefined for the filters after `REPEATED_MATCHES_MAX` is reached. */
function matchEach(
  acls: MetadataState['accessRules'],
  filters: readonly AclBindingFilter[],
): (AclBinding[] | undefined)[] {
  let matchCount = 0
  return filters.map((filter) => {
    if (matchCount - acls.size > REPEATED_MATCHES_MAX) return undefined
    const matches = aclFilterProblem(filter) === undefined ? [...acls.matching(filter)] : []
    matchCount += matches.length
    return matches
  })
}

async function deleteMatching(host: CommandHost, filters: readonly AclBindingFilter[]): Promise<DeleteAclsResult[]> {
  const found = await submitDecision(host, ({ accessRules }) => ({
    changes: [],
    response: matchEach(accessRules, filters),
  }))
  if (found.kind !== 'done') return filters.map(() => ({ ...resultOfFailedOutcome(found), rules: [] }))
  const all = found.response.flatMap((rules) => rules ?? [])
  const results = all.length === 0 ? [] : await setAcls(false).run(host, [all])
  let from = 0
  return filters.map((filter, i) => {
    const rules = found.response[i] ?? []
    const own = results.slice(from, (from += rules.length))
    const problem = found.response[i] === undefined ? TOO_MANY_MATCHES : aclFilterProblem(filter)
    if (problem !== undefined) return { ...commandError('INVALID_REQUEST', `${problem}.`), rules: [] }
    const refused = own.find(({ errorCode }) => errorCode !== COMMAND_OK.errorCode)
    return refused === undefined ? { ...COMMAND_OK, rules } : { ...refused, rules: [] }
  })
}

function decide(
  state: MetadataState,
  rules: readonly AclBinding[],
  isThere: boolean,
  { broker, bounds }: CommandContext,
): MetadataDecision<CommandResult[]> {
  const changes: MetadataRecord[] = []
  const max = broker['chronik.acls.max']
  let after = state.accessRules
  const response = rules.map((rule) => {
    const problem = isThere ? (aclBindingProblem(rule) ?? aclLengthProblem(rule) ?? subnetProblem(rule)) : undefined
    if (problem !== undefined) return commandError('INVALID_REQUEST', `${problem}.`)
    if (after.has(rule) !== isThere) {
      if (isThere && after.size >= max) {
        bounds.refused('an ACL', 'chronik.acls.max', max)
        const text = `The cluster has reached its limit of ${max} ACLs. Delete some, use prefixed ACLs, or raise chronik.acls.max.`
        return commandError('POLICY_VIOLATION', text)
      }
      changes.push({ type: 'accessRule', isThere, ...rule })
      after = isThere ? after.with(rule) : after.without(rule)
    }
    return COMMAND_OK
  })
  return { changes, response }
}
