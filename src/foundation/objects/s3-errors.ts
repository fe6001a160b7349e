// What an error from S3 means: whether a retry may help, and what an operator can do about it.
//
// A retry comes `soon`, `slowly` if the store is throttling, or `at-once` after correcting for clock skew.
// `isAboutKeys` means that renewed credentials may help.

import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { parseS3Time } from './iso-time.ts'
import { type ObjectStoreErrorCode, ObjectStoreError } from './object-store.ts'
import type { S3Options } from './s3-options.ts'
import { sanitizeServerText, type StoreFailure } from './store-failure.ts'
import { type XmlElement, xmlElementText, xmlRootOf } from './xml.ts'

type BucketLocation = Pick<S3Options, 'bucket' | 'endpoint' | 'region'>

interface Meaning {
  readonly code: ObjectStoreErrorCode
  readonly retry?: StoreFailure['retry']
  readonly isAboutKeys?: boolean
  /** Advice for the operator, appended to the store's own error message. */
  readonly advice?: (place: BucketLocation, xml: XmlElement | undefined, bucketRegion?: string) => string
}

const KEYS_SETTINGS =
  'chronik.s3.access.key.id and chronik.s3.secret.access.key, or the keys in chronik.s3.credentials.file'
const refusedKeys = (advice: (place: BucketLocation) => string): Meaning => ({
  code: 'refused',
  isAboutKeys: true,
  advice,
})

const MEANINGS: ReadonlyMap<string, Meaning> = new Map(
  Object.entries<Meaning>({
    NoSuchKey: { code: 'not-found' },
    // The upload was aborted, or the store forgot it in a restart. A new upload may succeed.
    NoSuchUpload: { code: 'unavailable' },
    NoSuchBucket: {
      code: 'refused',
      advice: ({ bucket, endpoint }) =>
        `there is no bucket ${bucket} at ${endpoint}: create it, or correct chronik.object.store or --store`,
    },
    InvalidAccessKeyId: refusedKeys(() => `the store does not know the access key: check ${KEYS_SETTINGS}`),
    SignatureDoesNotMatch: refusedKeys(() => `the secret does not belong to the access key: check ${KEYS_SETTINGS}`),
    ExpiredToken: refusedKeys(() => 'the credentials have expired: renew them'),
    InvalidToken: refusedKeys(() => 'the session token is invalid: renew the credentials'),
    AccessDenied: refusedKeys(
      ({ bucket }) =>
        `check the permissions of these credentials on bucket ${bucket} and its KMS key (docs/operations/object-stores.md lists them)`,
    ),
    AuthorizationHeaderMalformed: { code: 'refused', advice: wrongRegion },
    PermanentRedirect: { code: 'refused', advice: wrongRegion },
    TemporaryRedirect: { code: 'refused', advice: wrongRegion },
    IllegalLocationConstraintException: { code: 'refused', advice: wrongRegion },
    RequestTimeTooSkewed: {
      code: 'refused',
      retry: 'at-once',
      advice: () => "this machine's clock differs too much from the store's: synchronize it",
    },
    InvalidObjectState: {
      code: 'refused',
      advice: () =>
        'the object is in an archive storage class: restore it, and remove the lifecycle rule that archives objects',
    },
    RequestTimeout: { code: 'unavailable', retry: 'soon' },
    BadDigest: { code: 'corrupt', retry: 'soon' },
    XAmzContentChecksumMismatch: { code: 'corrupt', retry: 'soon' },
    IncompleteBody: { code: 'unavailable', retry: 'soon' },
    OperationAborted: { code: 'unavailable', retry: 'soon' },
    SlowDown: { code: 'unavailable', retry: 'slowly' },
    ServiceUnavailable: { code: 'unavailable', retry: 'slowly' },
    InternalError: { code: 'unavailable', retry: 'soon' },
  }),
)

function wrongRegion({ bucket, region }: BucketLocation, xml: XmlElement | undefined, told?: string): string {
  const right = told ?? xmlElementText(xml, 'Region')
  const place = xmlElementText(xml, 'Endpoint')
  if (right !== undefined) return `bucket ${bucket} is in region ${right}: set chronik.s3.region=${right}`
  const where = place === undefined ? '' : `; the store names ${place}`
  return `bucket ${bucket} is not in region ${region}: correct chronik.s3.region or chronik.s3.endpoint${where}`
}

/** Classifies a response whose status or body indicates an error. */
export function s3FailureOfResponse(
  answer: OutgoingAnswer,
  { doing, method }: { readonly doing: string; readonly method: string },
  place: BucketLocation,
): StoreFailure {
  const { status, headers } = answer
  const xml = xmlRootOf(answer.body)
  const isEmpty = answer.body.length === 0
  const reason = xmlElementText(xml, 'Code') ?? reasonOf(status, method, isEmpty)
  const meaning = MEANINGS.get(reason) ?? meaningOf(status, isEmpty)
  const message = xmlElementText(xml, 'Message')
  const requestId = headers['x-amz-request-id'] ?? xmlElementText(xml, 'RequestId')
  const advice = meaning.advice?.(place, xml, headers['x-amz-bucket-region'])
  const text =
    `${doing}: ${sanitizeServerText(reason)}${message ? `, ${sanitizeServerText(message)}` : ''} ` +
    `(status ${status}${requestId ? `, request id ${sanitizeServerText(requestId)}` : ''})` +
    (advice === undefined ? '' : `; ${sanitizeServerText(advice)}`)
  const seconds = Number(headers['retry-after'])
  return {
    reason,
    error: new ObjectStoreError(meaning.code, text),
    retry: meaning.retry ?? 'never',
    afterMs: seconds > 0 ? seconds * 1000 : undefined,
    storeTimeMs: reason === 'RequestTimeTooSkewed' ? parseS3Time(headers['date']) : undefined,
    isAboutKeys: meaning.isAboutKeys ?? false,
  }
}

/** Derives an error code for a response that has none, such as every response to HEAD. */
function reasonOf(status: number, method: string, isEmpty: boolean): string {
  // A bare 404 means a missing object only for HEAD and DELETE. For a GET it may come from a load balancer without a
  // backend.
  if (status === 404 && isEmpty && (method === 'HEAD' || method === 'DELETE')) return 'NoSuchKey'
  if (status === 403) return 'AccessDenied'
  if (status === 416) return 'InvalidRange'
  if (status === 301 || status === 307) return 'PermanentRedirect'
  return status === 429 || status === 503 ? 'SlowDown' : 'a response without an S3 error code'
}

function meaningOf(status: number, isEmpty: boolean): Meaning {
  if (status === 429 || status === 503) return { code: 'unavailable', retry: 'slowly' }
  const isTransient = status < 300 || status === 408 || (status === 404 && isEmpty) || (status >= 500 && status !== 501)
  return isTransient ? { code: 'unavailable', retry: 'soon' } : { code: 'refused' }
}
