// The commands that make delegation tokens, change how long they are good, and take them away, as Kafka's DelegationTokenControlManager
// decides them.

import type { BrokerConfigs } from '../base/config/broker-configs.ts'
import { LONG_MAX } from '../base/config/definition.ts'
import { Level, LEVEL_FEATURE } from '../base/format-level.ts'
import type { BoundLog } from '../env/bound-log.ts'
import type { CommandOutcome, Decision } from '../replicated-log/state-machine.ts'
import { belongsTo, type DelegationToken } from '../security/delegation-token.ts'
import type { Principal } from '../security/principal.ts'
import { type ChangeToken, type CommandResult, type CreateToken, DONE, failed, type TokenResult } from './commands.ts'
import { levelOf } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { notDone, refusals } from './refusals.ts'

export interface TokenCommandsOptions {
  readonly configs: () => BrokerConfigs
  readonly newId: () => string
  readonly bounds: BoundLog
  /** Decides at once; resolves when that is committed and applied. */
  readonly submit: <Response>(
    decide: (state: MetadataState, nowMs: number) => Decision<MetadataRecord, Response>,
  ) => Promise<CommandOutcome<Response>>
}

type Decided = Decision<MetadataRecord, TokenResult>

const LENGTH_MAX = 1000
const RENEWERS_MAX = 100
/** Every node holds every token in memory, and anybody who logs in may make some. */
const RENEWERS_LENGTH_MAX = 4000

const refused = (...why: Parameters<typeof failed>): Decided => ({
  changes: [],
  response: { ...failed(...why), token: null },
})

const kept = (token: DelegationToken): Decided => {
  const { id, ...fields } = token
  return { changes: [{ type: 'delegationToken', id, token: fields }], response: { ...DONE, token } }
}

/** What takes these tokens away. */
export const goneRecords = (tokens: Iterable<DelegationToken>): MetadataRecord[] =>
  Array.from(tokens, ({ id }) => ({ type: 'delegationToken', id, token: null }))

export class TokenCommands {
  readonly #options: TokenCommandsOptions

  constructor(options: TokenCommandsOptions) {
    this.#options = options
  }

  async createToken(asked: CreateToken): Promise<TokenResult> {
    const outcome = await this.#options.submit((state, nowMs) => this.#create(state, asked, nowMs))
    return outcome.kind === 'done' ? outcome.response : refusals.createToken(notDone(outcome), asked)
  }

  async changeToken(asked: ChangeToken): Promise<TokenResult> {
    const outcome = await this.#options.submit((state, nowMs) => this.#change(state, asked, nowMs))
    return outcome.kind === 'done' ? outcome.response : refusals.changeToken(notDone(outcome), asked)
  }

  async dropExpiredTokens(): Promise<CommandResult> {
    const outcome = await this.#options.submit(({ delegationTokens }, nowMs) => {
      const expired = [...delegationTokens.values()].filter(({ expiresMs }) => expiresMs <= nowMs)
      return { changes: goneRecords(expired), response: DONE }
    })
    return outcome.kind === 'done' ? outcome.response : notDone(outcome)
  }

  #create(state: MetadataState, { owner, requester, renewers, lifetimeMs }: CreateToken, nowMs: number): Decided {
    if (levelOf(state) < Level.DELEGATION_TOKENS) {
      const text = `Delegation tokens need ${LEVEL_FEATURE} ${Level.DELEGATION_TOKENS}: run "chronik cluster upgrade".`
      return refused('UNSUPPORTED_VERSION', text)
    }
    const principals = [owner, requester, ...renewers]
    if (!principals.every(isUser)) {
      return refused('INVALID_PRINCIPAL_TYPE', 'The owner and the renewers of a token must be User principals.')
    }
    if (renewers.length > RENEWERS_MAX) {
      return refused('INVALID_REQUEST', `A token may have at most ${RENEWERS_MAX} renewers.`)
    }
    if (renewers.reduce((sum, { name }) => sum + name.length, 0) > RENEWERS_LENGTH_MAX) {
      const text = `The names of the renewers of a token may have at most ${RENEWERS_LENGTH_MAX} characters in total.`
      return refused('INVALID_REQUEST', text)
    }
    const configs = this.#options.configs()
    const max = configs['chronik.delegation.tokens.max']
    if (state.delegationTokens.size >= max) {
      this.#options.bounds.refused('a delegation token', 'chronik.delegation.tokens.max', max)
      return refused('POLICY_VIOLATION', `The cluster has reached its limit of ${max} delegation tokens.`)
    }
    const longestMs = configs['delegation.token.max.lifetime.ms']
    const ageMs = lifetimeMs > 0 ? Math.min(lifetimeMs, longestMs) : longestMs
    const endsMs = Math.min(nowMs + ageMs, LONG_MAX)
    const expiresMs = Math.min(endsMs, nowMs + configs['delegation.token.expiry.time.ms'])
    const id = this.#options.newId()
    return kept({ id, owner, requester, renewers, madeMs: nowMs, expiresMs, endsMs })
  }

  #change(state: MetadataState, { id, by, ...asked }: ChangeToken, nowMs: number): Decided {
    const token = state.delegationTokens.get(id)
    if (token === undefined) return refused('DELEGATION_TOKEN_NOT_FOUND', 'There is no such token.')
    if (token.expiresMs <= nowMs) return refused('DELEGATION_TOKEN_EXPIRED', 'The token has expired.')
    if (!belongsTo(token, by)) {
      return refused('DELEGATION_TOKEN_OWNER_MISMATCH', 'The token belongs to somebody else.')
    }
    if (asked.change === 'expire') {
      if (asked.afterMs < 0) {
        const ended = { ...token, expiresMs: nowMs }
        return { changes: goneRecords([token]), response: { ...DONE, token: ended } }
      }
      return kept({ ...token, expiresMs: Math.min(token.endsMs, nowMs + asked.afterMs) })
    }
    const usualMs = this.#options.configs()['delegation.token.expiry.time.ms']
    const forMs = asked.afterMs > 0 ? Math.min(asked.afterMs, usualMs) : usualMs
    return kept({ ...token, expiresMs: Math.min(token.endsMs, nowMs + forMs) })
  }
}

const isUser = ({ type, name }: Principal): boolean => type === 'User' && name !== '' && name.length <= LENGTH_MAX
