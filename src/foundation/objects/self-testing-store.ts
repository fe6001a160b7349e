// An object store that accepts writes only after a check has shown that it does what Chronik relies on: it returns what
// was written, in full and in ranges, reports a missing object as missing, and lists objects. Reads and deletions never
// wait for the check, since they must work on a store that is read-only or full.

import type { Env } from '#foundation/env/env.ts'
import { objectBody } from './object-body.ts'
import { type ByteRange, type ObjectBody, type ObjectList, type ObjectStore, ObjectStoreError } from './object-store.ts'

export interface SelfTestingObjectStoreOptions {
  readonly store: ObjectStore
  readonly env: Pick<Env, 'clock' | 'random'>
  /**
   * Name prefix of probe objects. It should lie under a prefix that the caller writes to anyway, since credentials may
   * be limited to that.
   */
  readonly probePrefix?: string | undefined
  /** Returns observed store behaviour that is tolerated but that an operator should know about. */
  readonly warnings?: () => readonly string[]
  readonly abortAbandonedUploads?: (folder: string) => Promise<number>
}

export const PROBE_FOLDER = 'store-check/'
const PROBE_ID = /^[0-9a-f]{32}$/
const PROBE_BYTES = 1000
/** A probe of this age was left by a process that died during its check. */
const STALE_PROBE_AGE_MS = 24 * 3_600_000
/** Size limits for an existing object to serve as the probe of a read-only check. */
const SAMPLE_BYTES = { min: 3, max: 4 * 1024 * 1024 }
const SAMPLES_MAX = 3

export class SelfTestingObjectStore implements ObjectStore {
  readonly #options: SelfTestingObjectStoreOptions
  readonly #store: ObjectStore
  readonly #prefix: string
  /** The probe object. Every attempt uses the same name, so that failed attempts leave at most one object behind. */
  readonly #probe: { readonly name: string; readonly bytes: Uint8Array }
  /** Undefined until the first attempt, and after one that failed. */
  #checking: Promise<readonly string[]> | undefined

  constructor(options: SelfTestingObjectStoreOptions) {
    const { random } = options.env
    this.#options = options
    this.#store = options.store
    this.#prefix = options.probePrefix ?? PROBE_FOLDER
    const name = `${this.#prefix}${Buffer.from(random.bytes(16)).toString('hex')}`
    this.#probe = { name, bytes: random.bytes(PROBE_BYTES) }
  }

  /**
   * Writes, reads and deletes a probe object, unless an earlier check has passed. Returns warnings. Fails with
   * ObjectStoreError.
   */
  checkWriting(): Promise<readonly string[]> {
    this.#checking ??= this.#tryProbe().catch((error: unknown) => {
      this.#checking = undefined
      throw failedCheck(error, 'nothing is written to the object store until it passes its read/write check')
    })
    return this.#checking
  }

  /**
   * Needs no permission to write: it reads an object in `folder`, if there is one. Returns warnings. Fails with
   * ObjectStoreError.
   */
  async checkReading(folder: string): Promise<readonly string[]> {
    try {
      const samples = (await this.#store.list(folder)).objects
        .filter(({ bytes }) => bytes >= SAMPLE_BYTES.min && bytes <= SAMPLE_BYTES.max)
        .toSorted((a, b) => a.bytes - b.bytes)
      for (const { name } of samples.slice(0, SAMPLES_MAX)) if (await this.#trySample(name)) break
      return this.#options.warnings?.() ?? []
    } catch (error) {
      throw failedCheck(error, 'the object store failed its check')
    }
  }

  /** See s3-abandoned-uploads.ts. Returns 0 for other stores than S3. */
  async abortAbandonedUploads(folder: string): Promise<number> {
    return (await this.#options.abortAbandonedUploads?.(folder)) ?? 0
  }

  async put(name: string, body: ObjectBody): Promise<void> {
    await this.checkWriting()
    await this.#store.put(name, body)
  }

  get(name: string, range?: ByteRange): Promise<Uint8Array> {
    return this.#store.get(name, range)
  }

  delete(names: readonly string[]): Promise<void> {
    return this.#store.delete(names)
  }

  list(prefix: string, after?: string): Promise<ObjectList> {
    return this.#store.list(prefix, after)
  }

  async #tryProbe(): Promise<readonly string[]> {
    const { name, bytes } = this.#probe
    // This only tests that listing works and finds stale probes. The new probe is never expected in a listing, because
    // listings may lag.
    const { objects } = await this.#store.list(this.#prefix)
    const oldMs = this.#options.env.clock.nowMs() - STALE_PROBE_AGE_MS
    const left = objects.filter(
      (object) => object.modifiedMs < oldMs && PROBE_ID.test(object.name.slice(this.#prefix.length)),
    )
    await this.#store.put(name, objectBody(bytes))
    const warnings: string[] = []
    try {
      if (Buffer.compare(await this.#store.get(name), bytes) !== 0) {
        throw new ObjectStoreError('refused', `${name} does not read back as it was written`)
      }
      await this.#checkRanges(name, bytes)
      await this.#checkMissing(`${name}-missing`)
    } finally {
      // A failed deletion loses no data, so it only produces a warning.
      await this.#store.delete([name, ...left.map((object) => object.name)]).catch((error: unknown) => {
        if (!(error instanceof ObjectStoreError)) throw error
        warnings.push(`objects can not be deleted, so expired data may stay: ${error.message}`)
      })
    }
    return [...warnings, ...(this.#options.warnings?.() ?? [])]
  }

  /** False if the object was deleted meanwhile or is damaged, which says nothing about the store. */
  async #trySample(name: string): Promise<boolean> {
    try {
      await this.#checkRanges(name, await this.#store.get(name))
      return true
    } catch (error) {
      if (isCode(error, 'not-found') || isCode(error, 'corrupt')) return false
      throw error
    }
  }

  /** Verifies two range reads: one inside the object, and one that extends past its end. */
  async #checkRanges(name: string, whole: Uint8Array): Promise<void> {
    const third = Math.floor(whole.length / 3)
    const ranges = [
      { from: third, to: 2 * third },
      { from: 2 * third, to: whole.length + 10 },
    ]
    for (const { from, to } of ranges) {
      const part = await this.#store.get(name, { from, to })
      if (Buffer.compare(part, whole.subarray(from, to)) === 0) continue
      throw new ObjectStoreError(
        'refused',
        `a request for bytes ${from}-${to - 1} of ${name} returned other bytes: ` +
          'the store, or a proxy in front of it, does not support range requests correctly',
      )
    }
  }

  async #checkMissing(name: string): Promise<void> {
    try {
      await this.#store.get(name)
    } catch (error) {
      if (isCode(error, 'not-found')) return
      throw error
    }
    throw new ObjectStoreError('refused', `the store returns data for ${name}, which does not exist`)
  }
}

const isCode = (error: unknown, code: ObjectStoreError['code']): boolean =>
  error instanceof ObjectStoreError && error.code === code

/** Converts the error so that callers cannot mistake a missing or corrupt probe for one of their own objects. */
function failedCheck(error: unknown, consequence: string): unknown {
  if (!(error instanceof ObjectStoreError)) return error
  const code = error.code === 'unavailable' ? error.code : 'refused'
  return new ObjectStoreError(code, `${consequence}: ${error.message}`)
}
