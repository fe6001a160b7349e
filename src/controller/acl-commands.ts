// The commands that change access rules. Each may be about thousands of them, which are changed piece by piece.

import { Level, LEVEL_FEATURE } from '../base/format-level.ts'
import type { BoundLog } from '../env/bound-log.ts'
import type { Timers } from '../env/env.ts'
import type { CommandOutcome, Decision } from '../replicated-log/state-machine.ts'
import {
  type AclBinding,
  type AclBindingFilter,
  filterProblem,
  lengthProblem,
  ruleProblem,
} from '../security/acl-binding.ts'
import { type CommandResult, type DeleteAclsResult, DONE, failed } from './commands.ts'
import { inPieces } from './in-pieces.ts'
import { levelOf } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { notDone, refusals } from './refusals.ts'

export interface AclCommandsOptions {
  readonly timers: Pick<Timers, 'soon'>
  /** chronik.acls.max */
  readonly rulesMax: () => number
  readonly bounds: Pick<BoundLog, 'refused'>
  /** Decides at once; resolves when that is committed and applied. */
  readonly submit: <Response>(
    decide: (state: MetadataState) => Decision<MetadataRecord, Response>,
  ) => Promise<CommandOutcome<Response>>
}

type Change = Extract<MetadataRecord, { type: 'accessRule' }>

export class AclCommands {
  readonly #options: AclCommandsOptions

  constructor(options: AclCommandsOptions) {
    this.#options = options
  }

  createAccessRules(rules: readonly AclBinding[]): Promise<CommandResult[]> {
    return this.#change(rules, true)
  }

  async deleteAccessRules(filters: readonly AclBindingFilter[]): Promise<DeleteAclsResult[]> {
    const found = await this.#options.submit(({ accessRules }) => ({
      changes: [],
      response: filters.map((filter) => (filterProblem(filter) === undefined ? [...accessRules.matching(filter)] : [])),
    }))
    if (found.kind !== 'done') return refusals.deleteAccessRules(notDone(found), filters)
    const all = found.response.flat()
    const results = await this.#change(all, false)
    let from = 0
    return filters.map((filter, i) => {
      const rules = found.response[i] ?? []
      const own = results.slice(from, (from += rules.length))
      const problem = filterProblem(filter)
      if (problem !== undefined) return { ...failed('INVALID_REQUEST', `${problem}.`), rules: [] }
      const refused = own.find(({ errorCode }) => errorCode !== DONE.errorCode)
      return refused === undefined ? { ...DONE, rules } : { ...refused, rules: [] }
    })
  }

  /** What is so already is done. */
  async #change(rules: readonly AclBinding[], isThere: boolean): Promise<CommandResult[]> {
    if (rules.length === 0) return []
    return inPieces(this.#options.timers, rules, {
      weightOf: () => 1,
      refuse: refusals.createAccessRules,
      decide: async (some) => {
        const outcome = await this.#options.submit((state) => decide(state, some, isThere, this.#options))
        return outcome.kind === 'done' ? outcome.response : refusals.createAccessRules(notDone(outcome), some)
      },
    })
  }
}

function decide(
  state: MetadataState,
  rules: readonly AclBinding[],
  isThere: boolean,
  { rulesMax, bounds }: Pick<AclCommandsOptions, 'rulesMax' | 'bounds'>,
): Decision<MetadataRecord, CommandResult[]> {
  if (levelOf(state) < Level.ACCESS_RULES) {
    const text = `The cluster cannot store ACLs before ${LEVEL_FEATURE} is ${Level.ACCESS_RULES}: run "chronik cluster upgrade".`
    return { changes: [], response: rules.map(() => failed('UNSUPPORTED_VERSION', text)) }
  }
  const changes: Change[] = []
  const max = rulesMax()
  let after = state.accessRules
  const response = rules.map((rule) => {
    const problem = isThere ? (ruleProblem(rule) ?? lengthProblem(rule)) : undefined
    if (problem !== undefined) return failed('INVALID_REQUEST', `${problem}.`)
    if (after.has(rule) !== isThere) {
      if (isThere && after.size >= max) {
        bounds.refused('an ACL', 'chronik.acls.max', max)
        const text = `The cluster has reached its limit of ${max} ACLs. Delete some, use prefixed ACLs, or raise chronik.acls.max.`
        return failed('POLICY_VIOLATION', text)
      }
      changes.push({ type: 'accessRule', isThere, ...rule })
      after = isThere ? after.with(rule) : after.without(rule)
    }
    return DONE
  })
  return { changes, response }
}
