// The handler that returns the latest record of a key.

import { RequestError } from '#clients/client/client-error.ts'
import { type KeyRecord, lookUpKey } from '#clients/client/key-lookup.ts'
import { ApiError } from '../../errors.ts'
import type { Handlers } from '../context.ts'
import type { OperationInput } from '../operation.ts'
import type { keyOperations } from '../operations/keys.ts'
import { decoderFactoryOf } from '../record-decoding.ts'
import { hasSubject, RecordEncoder } from '../record-encoding.ts'
import { recordJson } from '../record-json.ts'

type Query = OperationInput<(typeof keyOperations)['latestRecord']>['query']
type KeyEncoding = Pick<Query, 'keyFormat' | 'keySchema' | 'keyVersion' | 'keyMessage'> & { readonly base64: boolean }

/** Short, because a waiting request holds one of the port's connections. */
const LOOKUP_TIMEOUT_MS = 5_000

export const keyHandlers: Handlers<typeof keyOperations> = {
  latestRecord: async ({ params: { name: topic, key: text }, query }, context, _may, _visit, meter, requester) => {
    const { partition, partitioner, keyFormat, keyVersion, keyMessage } = query
    if (partition !== undefined && partitioner !== undefined)
      throw new ApiError('BAD_REQUEST', 'partition and partitioner exclude each other: give one of them')
    const lookUp = async (encoding: KeyEncoding): Promise<KeyRecord | undefined> => {
      const { key } = await new RecordEncoder(context, requester, topic, encoding).encode({ key: text, value: null })
      const where = { topic, key: key!, partition: partition ?? partitioner }
      return lookUpKey(context.kafka.cluster, {
        ...where,
        allowsStale: query.stale === 'true',
        timeoutMs: LOOKUP_TIMEOUT_MS,
      }).catch((error: unknown) => {
        // A lookup changes nothing, so its outcome is never in doubt.
        if (!(error instanceof RequestError)) throw error
        throw new ApiError('UNREACHABLE', `a leader of ${topic} does not respond, so try again: ${error.message}`)
      })
    }
    const base64 = query.base64 === 'true'
    let { keySchema } = query
    const isPlain = !base64 && (keyFormat ?? keySchema) === undefined
    meter.beginFetch()
    let record = await lookUp({ base64, keyFormat: isPlain ? 'string' : keyFormat, keySchema, keyVersion, keyMessage })
    if (record === undefined && isPlain && (await hasSubject(context, requester, `${topic}-key`))) {
      keySchema = `${topic}-key`
      record = await lookUp({ base64, keySchema })
    }
    if (record === undefined) {
      const version = keyVersion === undefined ? 'the latest version' : `version ${keyVersion}`
      const encoded = keySchema === undefined ? '' : `, as encoded with ${version} of ${keySchema}`
      throw new ApiError('KEY_NOT_FOUND', `topic ${topic} has no record with this key${encoded}`)
    }
    context.traffic.ofCaller(requester).fetched(topic, { bytes: record.batchBytes, records: 1 })
    meter.fetched(record.batchBytes)
    if (record.value === null)
      throw new ApiError(
        'KEY_NOT_FOUND',
        `the key was deleted by the tombstone at offset ${record.offset} of partition ${record.partition}`,
      )
    // For decoding, `keySchema` would name the schema of keys that have no schema id.
    const decoding = decoderFactoryOf(context, { topic, query: { ...query, keySchema: undefined }, requester })?.()
    return Object.assign(recordJson(record), (await decoding?.forResponse([record]))?.[0])
  },
}
