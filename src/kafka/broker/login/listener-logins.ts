// Per-listener SASL state: the listener's settings, which override the node's, and the keys of its identity provider.

import { assert } from '#foundation/base/assert.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { listenerSaslConfigs } from '#foundation/base/config/security/listener-configs.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { FailedLoginLog } from '#foundation/security/audit.ts'
import type { PlainLogin } from '#foundation/security/sasl/plain.ts'
import type { AccessTokenServices } from './access-token.ts'
import { JwksCache, type JwksCacheEnv } from './jwks-cache.ts'
import { ProviderGroups, type ProviderGroupsMetadata } from './provider-groups.ts'
import { takenNameProblem, type TokenNames } from './taken-names.ts'

type Metadata = Pick<MetadataView, 'brokerConfigs' | 'brokerConfigLayers'> & ProviderGroupsMetadata

export interface ListenerSasl {
  /** The listener's configs, including the overrides for `mechanism` if given. */
  readonly configs: (mechanism?: string) => BrokerConfigs
  readonly tokenKeys: JwksCache
  /**
   * Finds a user's groups at the identity provider across all listeners, so that no listener evades their Deny ACLs.
   */
  readonly providerGroups: ProviderGroups
  readonly takenNameProblem: AccessTokenServices['takenNameProblem']
  readonly failedLogins: FailedLoginLog
}

export class ListenerSaslRegistry {
  readonly #env: JwksCacheEnv
  readonly #metadata: Metadata
  readonly #providerGroups: ProviderGroups
  readonly #listeners = new Map<string, ListenerSasl>()
  /** The users whose passwords are in a listener's configs. */
  readonly #plainUsers = new Set<string>()
  #oauth: readonly BrokerConfigs[] | undefined

  constructor(env: JwksCacheEnv, metadata: Metadata) {
    this.#env = env
    this.#metadata = metadata
    this.#providerGroups = new ProviderGroups(env, metadata, () => this.#oauthConfigs())
  }

  /** Called once for each SASL listener, before `start`. */
  add(listener: string, plainUsers: readonly PlainLogin[] = []): ListenerSasl {
    for (const { user } of plainUsers) this.#plainUsers.add(user)
    const { staticBroker } = this.#metadata.brokerConfigLayers()
    const configs = listenerSaslConfigs(staticBroker, listener, () => this.#metadata.brokerConfigs())
    const env = { ...this.#env, log: this.#env.log.child({ listener }) }
    const tokenKeys = new JwksCache(env, () => configs('OAUTHBEARER'))
    const sasl = {
      configs,
      tokenKeys,
      providerGroups: this.#providerGroups,
      takenNameProblem: (names: TokenNames) =>
        takenNameProblem(names, configs('OAUTHBEARER'), {
          hasPassword: (user) => this.#metadata.image.users.has(user) || this.#plainUsers.has(user),
          prefixes: this.#oauthConfigs().map((other) => other['chronik.oauth.principal.prefix']),
        }),
      failedLogins: new FailedLoginLog(this.#env),
    }
    this.#listeners.set(listener, sasl)
    return sasl
  }

  of(listener: string): ListenerSasl {
    const sasl = this.#listeners.get(listener)
    assert(sasl !== undefined, () => `${listener} is no SASL listener`)
    return sasl
  }

  start(): void {
    for (const { tokenKeys } of this.#listeners.values()) tokenKeys.start()
  }

  /** The OAuth configs are static, and merging them for each token would be slow. */
  #oauthConfigs(): readonly BrokerConfigs[] {
    this.#oauth ??= Array.from(this.#listeners.values(), ({ configs }) => configs('OAUTHBEARER')).filter(
      (configs) =>
        configs['sasl.enabled.mechanisms'].includes('OAUTHBEARER') &&
        configs['sasl.oauthbearer.jwks.endpoint.url'] !== '',
    )
    return this.#oauth
  }

  close(): void {
    for (const { tokenKeys } of this.#listeners.values()) tokenKeys.close()
  }
}
