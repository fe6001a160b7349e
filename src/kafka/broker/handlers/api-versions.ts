// ApiVersions: which APIs and versions this node serves (KIP-35, KIP-511, KIP-584, KIP-1242).

import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import { KAFKA_FEATURES } from '#foundation/base/kafka-features.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { API_VERSIONS_KEY } from '#foundation/protocol/api-keys.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { apiVersions } from '#foundation/protocol/messages/api-versions.ts'
import { identifySoftware } from '../client-software.ts'
import type { ApiHandler } from '../dispatcher.ts'
import type { RequestContext } from '../handler.ts'
import type { Services } from '../services.ts'

type Request = RequestOf<typeof apiVersions>
type Response = ResponseInputOf<typeof apiVersions>

export interface AdvertisedApi {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

/** Clients of earlier versions fail on a supported feature whose minimum is 0. */
const FEATURE_MIN_ZERO_SINCE = 4
const SOFTWARE_PATTERN = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/

export class ApiVersionsHandler implements ApiHandler<Request, Response> {
  readonly notes = [
    'ApiVersions reports the active feature level and the levels that the node supports as `chronik.version`. ' +
      "Kafka's `transaction.version`, `group.version`, `share.version` and `streams.version` are fixed.",
    'An unsupported request version gets a version 0 response with UNSUPPORTED_VERSION (35).',
    'The client software name is validated.',
    'A request after SaslHandshake gets ILLEGAL_SASL_STATE until the client has authenticated.',
    'A client that expects another cluster or node at this address gets REBOOTSTRAP_REQUIRED.',
  ]
  readonly #services: Pick<Services, 'controller' | 'cluster'>
  /** Called lazily, because the table that lists this handler is still incomplete at construction. */
  readonly #advertised: () => readonly AdvertisedApi[]

  constructor(services: Pick<Services, 'controller' | 'cluster'>, advertised: () => readonly AdvertisedApi[]) {
    this.#services = services
    this.#advertised = advertised
  }

  handle(context: RequestContext, request: Request): Response {
    if (!context.versionSupported) {
      return this.#refused(
        ErrorCode.UNSUPPORTED_VERSION,
        this.#advertised().filter(({ apiKey }) => apiKey === API_VERSIONS_KEY),
      )
    }
    if (context.login?.isInFirstExchange === true) return this.#refused(ErrorCode.ILLEGAL_SASL_STATE, [])
    if (context.version >= 3) {
      const { clientSoftwareName, clientSoftwareVersion } = request
      if (!SOFTWARE_PATTERN.test(clientSoftwareName) || !SOFTWARE_PATTERN.test(clientSoftwareVersion)) {
        return this.#refused(ErrorCode.INVALID_REQUEST, [])
      }
      const { software } = context
      if (software) identifySoftware(software, { name: clientSoftwareName, version: clientSoftwareVersion })
    }
    const { image, knownLevels } = this.#services.controller
    const { clusterId, nodeId } = request
    if ((clusterId === null) !== (nodeId === -1)) return this.#refused(ErrorCode.INVALID_REQUEST, [])
    if (clusterId !== null && (clusterId !== image.clusterId || nodeId !== this.#services.cluster.nodeId)) {
      return this.#refused(ErrorCode.REBOOTSTRAP_REQUIRED, [])
    }
    const level = activeFeatureLevelOf(image)
    const stored = [...image.features]
      .filter(([name, version]) => version > 0 && name !== CHRONIK_FEATURE_NAME)
      .map(([name, version]) => ({ name, version }))
    const finalized = [{ name: CHRONIK_FEATURE_NAME, version: level }, ...stored, ...KAFKA_FEATURES]
    const supported = context.version >= FEATURE_MIN_ZERO_SINCE ? KAFKA_FEATURES : []
    return {
      errorCode: ErrorCode.NONE,
      apiKeys: this.#advertised(),
      throttleTimeMs: 0,
      supportedFeatures: [
        { name: CHRONIK_FEATURE_NAME, minVersion: knownLevels.min, maxVersion: knownLevels.max },
        ...stored.map(({ name, version }) => ({ name, minVersion: 1, maxVersion: version })),
        ...supported.map(({ name, version }) => ({ name, minVersion: 0, maxVersion: version })),
      ],
      finalizedFeaturesEpoch: image.offset,
      finalizedFeatures: finalized.map(({ name, version }) => ({
        name,
        minVersionLevel: version,
        maxVersionLevel: version,
      })),
    }
  }

  failed(_request: Request, error: ErrorCode): Response {
    return this.#refused(error, [])
  }

  #refused(errorCode: number, apiKeys: readonly AdvertisedApi[]): Response {
    return { errorCode, apiKeys, throttleTimeMs: 0, supportedFeatures: [], finalizedFeatures: [] }
  }
}
