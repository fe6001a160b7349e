// Loads the certificates of the node's TLS ports, and reports their expiry as a metric.

import {
  effectiveListenerConfigValue,
  listenerOverrideValue,
} from '#foundation/base/config/security/listener-configs.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { protocolUsesTls } from '#foundation/security/security-protocol.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import type { CertificatesEnv, ListenerCertificates } from './listener-certificates.ts'
import { type ChronikOptions, type ListenerOptions, OptionsError } from '../options.ts'

/** The listener name of the HTTP port in configs, metrics and logs. */
const HTTP = 'http'

export interface NodeCertificates {
  readonly listeners: readonly ListenerCertificates[]
  /** Undefined if HTTP is off or has no certificate. */
  readonly http: ListenerCertificates | undefined
}

export async function loadNodeCertificates(node: {
  readonly env: CertificatesEnv
  readonly listeners: readonly ListenerOptions[]
  readonly http: Pick<ChronikOptions, 'http' | 'httpEncryption'>
  readonly staticConfigs: RawConfigValues
  readonly metrics: Metrics
  readonly closing: CleanupStack
}): Promise<NodeCertificates> {
  const { env, staticConfigs, closing } = node
  const listeners: ListenerCertificates[] = []
  for (const listener of node.listeners) {
    if (!protocolUsesTls(listener.securityProtocol ?? 'PLAINTEXT')) continue
    listeners.push(await read(env, listener, staticConfigs))
  }
  const http = wantsHttps(node.http, staticConfigs) ? await readForHttp(env, staticConfigs) : undefined
  const all = http === undefined ? listeners : [...listeners, http]
  for (const certificates of all) closing.add('certificates', () => certificates.close())
  node.metrics.readEach(
    'gauge',
    {
      name: 'chronik_certificate_left_seconds',
      help: 'Time until the certificate of a TLS listener expires',
      labels: ['listener'],
    },
    () => all.map(({ listener, leftSeconds }) => ({ labels: [listener], value: leftSeconds })),
  )
  return { listeners, http }
}

/** True if the HTTP port should serve HTTPS, which it does if a keystore is configured or encryption is required. */
function wantsHttps(
  { http, httpEncryption }: Pick<ChronikOptions, 'http' | 'httpEncryption'>,
  staticConfigs: RawConfigValues,
): boolean {
  if (http === undefined) return false
  const stores = ['ssl.keystore.location', 'ssl.keystore.certificate.chain']
  const isThere = stores.some((config) => (effectiveListenerConfigValue(staticConfigs, HTTP, config) ?? '') !== '')
  return isThere || httpEncryption === 'required'
}

/**
 * Loads the HTTP port's certificates. Client certificates are at most optional there, because callers can also use
 * passwords or tokens.
 */
function readForHttp(env: CertificatesEnv, staticConfigs: RawConfigValues): Promise<ListenerCertificates> {
  const auth = effectiveListenerConfigValue(staticConfigs, HTTP, 'ssl.client.auth') ?? ''
  return readNamed(env, { name: HTTP, auth: auth === 'required' ? 'requested' : auth }, staticConfigs)
}

function read(
  env: CertificatesEnv,
  { name, securityProtocol }: ListenerOptions,
  staticConfigs: RawConfigValues,
): Promise<ListenerCertificates> {
  // On a SASL_SSL listener, only the per-listener `ssl.client.auth` applies. The node-wide setting is ignored, as in
  // Kafka.
  const auth =
    securityProtocol === 'SASL_SSL'
      ? listenerOverrideValue(staticConfigs, name, 'ssl.client.auth')
      : effectiveListenerConfigValue(staticConfigs, name, 'ssl.client.auth')
  return readNamed(env, { name, auth: auth ?? '' }, staticConfigs)
}

/** Loads one listener's certificates. Throws an OptionsError that names the listener if they are unusable. */
async function readNamed(
  env: CertificatesEnv,
  { name, auth }: { readonly name: string; readonly auth: string },
  staticConfigs: RawConfigValues,
): Promise<ListenerCertificates> {
  const text = (config: string): string => effectiveListenerConfigValue(staticConfigs, name, config) ?? ''
  // Loaded lazily, only if TLS is used.
  const certificates = await import('./listener-certificates.ts')
  try {
    const settings = { text, auth: auth === '' ? 'none' : auth }
    return await certificates.ListenerCertificates.read(env, name, settings)
  } catch (error) {
    const problem = certificates.certificatesProblem(error)
    if (problem === undefined) throw error
    throw new OptionsError(`listener ${name}: ${problem}`, { cause: error })
  }
}
