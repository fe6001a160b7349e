// What an error from Azure Blob Storage means: whether a retry may help, and what an operator can do about it.
//
// A retry comes `soon`, `slowly` if the store is throttling, or `at-once` after correcting for clock skew.
// `isAboutKeys` means that renewed credentials may help.

import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { parseS3Time } from '../iso-time.ts'
import { ObjectStoreError, type ObjectStoreErrorCode } from '../object-store.ts'
import { sanitizeServerText, type StoreFailure } from '../store-failure.ts'
import { xmlElementText, xmlRootOf } from '../xml.ts'

interface Meaning extends Partial<Pick<StoreFailure, 'retry' | 'isAboutKeys' | 'storeTimeMs'>> {
  readonly code: ObjectStoreErrorCode
  readonly advice?: string
}

/** Azure refuses a request that is 15 minutes old, with the same code as a wrong key. */
const SKEW_MS_MAX = 10 * 60_000

const DENIED =
  'check chronik.azure.account.name, that the credentials are right and have not expired, their permissions ' +
  "(docs/operations/object-stores.md lists them), and the account's network rules"

const refused = (advice: string): Meaning => ({ code: 'refused', advice })

const MEANINGS: ReadonlyMap<string, Meaning> = new Map(
  Object.entries<Meaning>({
    BlobNotFound: { code: 'not-found' },
    ContainerNotFound: refused('create the container, or correct chronik.object.store or --store'),
    ResourceNotFound: refused(
      'check chronik.azure.endpoint, which must end with the account and not name the container',
    ),
    InvalidAuthenticationInfo: { ...refused(DENIED), isAboutKeys: true },
    BlobArchived: refused('rehydrate the blob, and remove the lifecycle rule that archives blobs'),
    SnapshotsPresent: refused("delete the blob's snapshots, which Chronik never does"),
    Md5Mismatch: { code: 'corrupt', retry: 'soon' },
    // Uncommitted blocks were discarded. A new upload may succeed.
    InvalidBlockList: { code: 'unavailable' },
  }),
)

/** `nowMs` is the time by the clock with which requests are signed. */
export function azureFailureOfResponse(answer: OutgoingAnswer, doing: string, nowMs: number): StoreFailure {
  const { status, headers } = answer
  const xml = xmlRootOf(answer.body)
  const named = headers['x-ms-error-code'] ?? xmlElementText(xml, 'Code')
  const reason = status === 416 ? 'InvalidRange' : (named ?? 'a response without an Azure error code')
  const { code, advice, ...meaning } = MEANINGS.get(reason) ?? meaningOfStatus(answer, named !== undefined, nowMs)
  // Only the first line is quoted, because the details of an error may repeat a signature.
  const message = xmlElementText(xml, 'Message')?.split('\n')[0]
  const requestId = headers['x-ms-request-id']
  const said = `${reason}${message ? `, ${message}` : ''} (status ${status}${requestId ? `, request id ${requestId}` : ''})`
  const error = new ObjectStoreError(code, `${doing}: ${sanitizeServerText(said)}${advice ? `; ${advice}` : ''}`)
  return { reason, error, retry: 'never', ...meaning }
}

function meaningOfStatus({ status, headers }: OutgoingAnswer, hasCode: boolean, nowMs: number): Meaning {
  if (status === 401 || status === 403) {
    const storeTimeMs = parseS3Time(headers['date']) ?? nowMs
    const isSkewed = Math.abs(storeTimeMs - nowMs) > SKEW_MS_MAX
    return { ...refused(DENIED), ...(isSkewed ? { retry: 'at-once', storeTimeMs } : { isAboutKeys: true }) }
  }
  if (status === 429 || status === 503) return { code: 'unavailable', retry: 'slowly' }
  // A 404 without a code may come from a proxy, and does not show that the blob is missing.
  const isTransient = status < 300 || status === 408 || (status === 404 && !hasCode) || status >= 500
  return isTransient ? { code: 'unavailable', retry: 'soon' } : { code: 'refused' }
}
