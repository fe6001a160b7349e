// Prepares the listeners that offer SASL/GSSAPI (Kerberos). A node without such a listener loads no Kerberos code.

import { assert } from '#foundation/base/assert.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { KERBEROS_CONFIGS, KERBEROS_REPLAY_CACHE_FILE } from '#foundation/base/config/security/kerberos-configs.ts'
import { listenerSaslConfigs } from '#foundation/base/config/security/listener-configs.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import type { GssAcceptor } from '#foundation/env/gssapi.ts'
import { readSmallFile } from '#foundation/env/small-file.ts'
import type { KerberosListener } from '#kafka/broker/login/kerberos/gssapi-exchange.ts'
import type { GssapiQueue } from '#kafka/broker/login/kerberos/gssapi-queue.ts'
import type { SaslExchangeFactory } from '#kafka/broker/login/step.ts'
import type { ServiceFinding } from '#log/health/verdict.ts'
import type { TicketVerifier } from '#node/admin/callers/kerberos-callers.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'
import { gssapiListeners } from './kerberos-problems.ts'

interface Parts {
  readonly env: Env
  readonly staticConfigs: RawConfigValues
  readonly dataDir: string
  readonly closing: CleanupStack
}

export interface NodeKerberos {
  /** What begins a Kerberos login, by listener. */
  readonly logins: ReadonlyMap<string, SaslExchangeFactory>
  /** Verifies the tickets of HTTP callers, as the first listener would. Absent without such a listener. */
  readonly verifier?: TicketVerifier | undefined
  /** Why listeners can not verify tickets at present. */
  readonly findings: () => readonly ServiceFinding[]
}

/** Fails with OptionsError if the library, krb5.conf, a keytab, a principal or a name rule is unusable. */
export async function openKerberos(options: ChronikOptions, parts: Parts): Promise<NodeKerberos> {
  const { env, staticConfigs } = parts
  const factories = new Map<string, SaslExchangeFactory>()
  const listeners = gssapiListeners(options.listeners ?? [], staticConfigs)
  if (listeners.length === 0) {
    const config = [...staticConfigs.keys()].find((name) => name.endsWith(KERBEROS_CONFIGS.rules))
    if (config !== undefined) env.log.warn('a Kerberos setting is ignored: no listener offers GSSAPI', { config })
    return { logins: factories, findings: () => [] }
  }
  const nodeConfigs = resolveBrokerConfigs({ staticBroker: staticConfigs })
  const configFile = nodeConfigs[KERBEROS_CONFIGS.configFile]
  if (configFile !== '') {
    // The library would silently use its defaults instead.
    await readSmallFile(configFile, env.disk).catch((error: unknown) => {
      if (!(error instanceof DiskError)) throw error
      const why = error.code === 'ENOENT' ? `there is no file ${configFile}` : error.message
      throw new OptionsError(`${KERBEROS_CONFIGS.configFile}: ${why}`)
    })
  }
  const queues = await env.host.compute(() => import('#kafka/broker/login/kerberos/gssapi-queue.ts'))
  const queue = new queues.GssapiQueue(env, configFile)
  parts.closing.add('kerberos', () => queue.close())
  // The shards of a machine share a principal, so each must refuse a token that another has accepted.
  const dataDir = options.shard?.machineDataDir ?? parts.dataDir
  const { GssapiExchange, verifySignedTicket } = await env.host.compute(
    () => import('#kafka/broker/login/kerberos/gssapi-exchange.ts'),
  )
  const acceptors = new Map<string, GssAcceptor>()
  let verifier: TicketVerifier | undefined
  for (const listener of listeners) {
    const configs = listenerSaslConfigs(staticConfigs, listener, () => nodeConfigs)('GSSAPI')
    const { [KERBEROS_CONFIGS.keytab]: keytab, [KERBEROS_CONFIGS.principal]: principal } = configs
    const acceptor = { keytab, principal, replayCache: `${dataDir}/${KERBEROS_REPLAY_CACHE_FILE}` }
    acceptors.set(listener, acceptor)
    const opened = await openListener(env, queue, { listener, acceptor, rules: configs[KERBEROS_CONFIGS.rules] })
    factories.set(listener, (clientHost) => new GssapiExchange(opened, clientHost))
    verifier ??= {
      principal,
      verify: (ticket, expected, clientHost) => verifySignedTicket(opened, ticket, { expected, clientHost }),
    }
    const { host, advertisedHost = host } = options.listeners?.find(({ name }) => name === listener) ?? {}
    // This is no error, because a client may resolve an alias to the principal's host name.
    if (advertisedHost !== undefined && !`${principal}@`.toLowerCase().includes(`/${advertisedHost.toLowerCase()}@`)) {
      const message = 'the Kerberos principal lacks the advertised host name, for which clients usually request tickets'
      env.log.warn(message, { listener, principal, advertisedHost })
    }
  }
  const { KeytabWatch } = await env.host.compute(() => import('./keytab-watch.ts'))
  const watch = new KeytabWatch(env, queue, acceptors)
  parts.closing.add('keytab watch', () => watch.close())
  return { logins: factories, verifier, findings: () => watch.findings }
}

async function openListener(
  env: Env,
  queue: GssapiQueue,
  {
    listener,
    acceptor,
    rules,
  }: { readonly listener: string; readonly acceptor: GssAcceptor; readonly rules: readonly string[] },
): Promise<KerberosListener> {
  const { parseKerberosNameRules } = await env.host.compute(
    () => import('#foundation/security/identity/kerberos-names.ts'),
  )
  const { principal } = acceptor
  const checked = await queue.run({ kind: 'check', acceptor }, '')
  if (checked.kind === 'failed') throw new OptionsError(`listener ${listener} can not use Kerberos: ${checked.why}`)
  assert(checked.kind === 'usable', 'the response belongs to the request')
  const defaultRealm = checked.defaultRealm ?? principal.split('@')[1]
  assert(defaultRealm !== undefined, 'without a default realm, the library refuses a principal that names none')
  try {
    const userOf = parseKerberosNameRules(rules, defaultRealm)
    if (rules.length > 0) env.log.info('the listener accepts Kerberos tickets', { listener, principal, defaultRealm })
    else env.log.warn(`the listener refuses every Kerberos ticket: ${KERBEROS_CONFIGS.rules} is empty`, { listener })
    return { clock: env.clock, queue, acceptor, userOf, defaultRealm }
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw new OptionsError(`listener ${listener}: ${KERBEROS_CONFIGS.rules}: ${error.message}`)
  }
}
