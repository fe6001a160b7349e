// Per-listener SASL state: the listener's settings, which override the node's, and the keys of its identity provider.

import { assert } from '../../base/assert.ts'
import type { BrokerConfigs } from '../../base/config/broker-configs.ts'
import { listenerSaslConfigs } from '../../base/config/listener-configs.ts'
import type { MetadataView } from '../../controller/metadata/metadata-view.ts'
import { FailedLoginLog } from '../../security/audit.ts'
import { jwtRulesOf } from './access-token.ts'
import { JwksCache, type JwksCacheEnv } from './jwks-cache.ts'

export interface ListenerSasl {
  /** The listener's configs, including the overrides for `mechanism` if given. */
  readonly configs: (mechanism?: string) => BrokerConfigs
  readonly tokenKeys: JwksCache
  readonly failedLogins: FailedLoginLog
}

export class ListenerSaslRegistry {
  readonly #env: JwksCacheEnv
  readonly #metadata: Pick<MetadataView, 'brokerConfigs' | 'brokerConfigLayers'>
  readonly #listeners = new Map<string, ListenerSasl>()

  constructor(env: JwksCacheEnv, metadata: Pick<MetadataView, 'brokerConfigs' | 'brokerConfigLayers'>) {
    this.#env = env
    this.#metadata = metadata
  }

  /** Called once for each SASL listener, before `start`. */
  add(listener: string): ListenerSasl {
    const { staticBroker } = this.#metadata.brokerConfigLayers()
    const configs = listenerSaslConfigs(staticBroker, listener, () => this.#metadata.brokerConfigs())
    const env = { ...this.#env, log: this.#env.log.child({ listener }) }
    const tokenKeys = new JwksCache(env, () => configs('OAUTHBEARER'))
    const sasl = { configs, tokenKeys, failedLogins: new FailedLoginLog(this.#env) }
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
    this.#warnOfIgnoredGroups()
  }

  #warnOfIgnoredGroups(): void {
    const all = [...this.#listeners]
      .filter(([, { configs }]) => configs()['sasl.enabled.mechanisms'].includes('OAUTHBEARER'))
      .map(([listener, { configs }]) => ({ listener, ...jwtRulesOf(configs('OAUTHBEARER')) }))
    for (const { listener, issuer, groupsClaim, prefix } of all) {
      const other = all
        .filter((one) => one.groupsClaim !== '' && (issuer === '' || one.issuer === issuer))
        .find((one) => one.groupsClaim !== groupsClaim || one.prefix !== prefix)
      if (other === undefined) continue
      this.#env.log.warn(
        "a user can avoid a group's Deny by choosing the listener: give both the same chronik.oauth.groups.claim and prefix",
        { listener, other: other.listener },
      )
    }
    const hasDelegationTokens = this.#metadata.brokerConfigs()['delegation.token.secret.key'] !== ''
    if (hasDelegationTokens && all.some(({ groupsClaim }) => groupsClaim !== '')) {
      this.#env.log.warn(
        "a group's Deny does not apply to delegation tokens: deny their owners by name, or unset delegation.token.secret.key",
      )
    }
  }

  close(): void {
    for (const { tokenKeys } of this.#listeners.values()) tokenKeys.close()
  }
}
