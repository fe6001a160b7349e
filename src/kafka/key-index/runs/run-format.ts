// The file format of a run: the sorted index entries of one range of offsets. All numbers are little-endian.
//
//   run      = section … footer
//   section  = summary, then up to 64 pages; only the last section has fewer
//   summary  = 16 KiB: each page's first digest, a Bloom filter of the section's digests, and a CRC
//   page     = 4 KiB: 170 entries and a CRC; only the last page has fewer entries
//   footer   = each section's first digest, the numbers of `RunFacts`, a version and a CRC
//
// A block's CRC also covers the run's nonce and the block's position, so a block from anywhere else is rejected. The
// footer's CRC covers the index's owner, so a run of another node, partition or kind of key is rejected too.

import { crc32c } from '#foundation/base/crc32c.ts'
import { KEY_DIGEST_WORDS } from '#foundation/records/key-digest.ts'
import { hashOfDigestTail, INDEX_ENTRY_WORDS, mixWord } from '../entry.ts'

export const RUN_PAGE_WORDS = 1024
export const RUN_PAGE_ENTRIES = Math.floor((RUN_PAGE_WORDS - 1) / INDEX_ENTRY_WORDS)
export const RUN_SECTION_PAGES = 64
export const RUN_SECTION_ENTRIES = RUN_SECTION_PAGES * RUN_PAGE_ENTRIES
export const RUN_SUMMARY_WORDS = 4 * RUN_PAGE_WORDS
export const RUN_SECTION_WORDS = RUN_SUMMARY_WORDS + RUN_SECTION_PAGES * RUN_PAGE_WORDS

const FILTER_AT = RUN_SECTION_PAGES * KEY_DIGEST_WORDS
/** Eleven bits for each key. With five of them set, the filter lets about 1 in 170 absent keys pass. */
const FILTER_BITS = (RUN_SUMMARY_WORDS - FILTER_AT - 1) * 32
const FILTER_PROBES = 5
const FILTER_SCALE = FILTER_BITS / 2 ** 32

const VERSION = 1

/** What a run knows of the offsets that it covers. */
export interface RunSpan {
  /** The run has the latest record of every key from this offset up to, but excluding, `to`. */
  readonly from: number
  readonly to: number
  /** The leader epoch of the record before `to`. A log that holds this position has the run's history (law R1). */
  readonly epoch: number
  /** The log's era when its records were read (law R17). */
  readonly era: number
  /** The end of the last batch below `to` whose records could not be decoded, or 0. */
  readonly undecodableTo: number
}

export interface RunFacts extends RunSpan {
  readonly entries: number
  /** The lowest offset of a tombstone, or Infinity. */
  readonly firstTombstone: number
  /** A random 32-bit number, which tells runs of the same span apart. */
  readonly nonce: number
}

const FACTS = ['from', 'to', 'epoch', 'era', 'undecodableTo', 'entries', 'firstTombstone', 'nonce'] as const
/** The part of the footer that does not depend on the number of sections. */
export const RUN_TRAILER_BYTES = FACTS.length * 8 + 8

/** A run's file is missing, or not what was written. */
export class DamagedRunError extends Error {
  override readonly name = 'DamagedRunError'
}

export const bytesOfWords = (words: Int32Array): Uint8Array =>
  new Uint8Array(words.buffer, words.byteOffset, words.byteLength)

export const sectionCountOf = (entries: number): number => Math.ceil(entries / RUN_SECTION_ENTRIES)
export const pageCountOf = (entries: number): number => Math.ceil(entries / RUN_PAGE_ENTRIES)
export const summaryPositionOf = (section: number): number => section * RUN_SECTION_WORDS * 4

/** `page` counts from the start of the run. */
export const pagePositionOf = (page: number): number =>
  ((Math.floor(page / RUN_SECTION_PAGES) + 1) * RUN_SUMMARY_WORDS + page * RUN_PAGE_WORDS) * 4

export const footerPositionOf = (entries: number): number =>
  (sectionCountOf(entries) * RUN_SUMMARY_WORDS + pageCountOf(entries) * RUN_PAGE_WORDS) * 4

export const runBytesOf = (entries: number): number =>
  footerPositionOf(entries) + sectionCountOf(entries) * KEY_DIGEST_WORDS * 4 + RUN_TRAILER_BYTES

/** The value of the last word of a summary or a page. */
export const blockCrcOf = (block: Int32Array, nonce: number, position: number): number =>
  crc32c(bytesOfWords(block.subarray(0, -1)), (nonce ^ (position / (RUN_PAGE_WORDS * 4))) >>> 0) | 0

export function addToRunFilter(summary: Int32Array, words: Int32Array, at: number): void {
  let hash = mixWord(words[at]! + hashOfDigestTail(words, at))
  const step = mixWord(~hash)
  for (let i = 0; i < FILTER_PROBES; i++, hash = (hash + step) | 0) {
    const bit = ((hash >>> 0) * FILTER_SCALE) | 0
    summary[FILTER_AT + (bit >>> 5)]! |= 1 << bit
  }
}

/** False only if the section lacks the digest. */
export function passesRunFilter(summary: Int32Array, digest: Int32Array): boolean {
  let hash = mixWord(digest[0]! + hashOfDigestTail(digest, 0))
  const step = mixWord(~hash)
  for (let i = 0; i < FILTER_PROBES; i++, hash = (hash + step) | 0) {
    const bit = ((hash >>> 0) * FILTER_SCALE) | 0
    if ((summary[FILTER_AT + (bit >>> 5)]! & (1 << bit)) === 0) return false
  }
  return true
}

export interface RunFooter {
  readonly facts: RunFacts
  /** The first digest of each section. */
  readonly fences: Int32Array
}

const footerCrcOf = (footer: Uint8Array, owner: string): number =>
  crc32c(footer.subarray(0, -4), crc32c(Buffer.from(owner)))

export function encodeRunFooter({ facts, fences }: RunFooter, owner: string): Uint8Array {
  const footer = Buffer.concat([bytesOfWords(fences), new Uint8Array(RUN_TRAILER_BYTES)])
  for (const [i, name] of FACTS.entries()) footer.writeDoubleLE(facts[name], fences.byteLength + i * 8)
  footer.writeUInt32LE(VERSION, footer.length - 8)
  footer.writeUInt32LE(footerCrcOf(footer, owner), footer.length - 4)
  return footer
}

/** Reads the facts from the last bytes of a file of `fileBytes`. They are unverified until `decodeRunFooter`. */
export function peekRunFacts(tail: Buffer, fileBytes: number): RunFacts {
  const at = tail.length - RUN_TRAILER_BYTES
  if (tail.readUInt32LE(tail.length - 8) !== VERSION) throw new DamagedRunError('its version is unknown')
  const facts = Object.fromEntries(FACTS.map((name, i) => [name, tail.readDoubleLE(at + i * 8)]))
  const { entries = -1 } = facts
  if (entries < 0 || runBytesOf(entries) !== fileBytes) throw new DamagedRunError('its size is wrong')
  return facts as Record<(typeof FACTS)[number], number>
}

export function decodeRunFooter(footer: Buffer, fileBytes: number, owner: string): RunFooter {
  if (footer.readUInt32LE(footer.length - 4) !== footerCrcOf(footer, owner))
    throw new DamagedRunError('the CRC of its footer is wrong')
  const fences = new Int32Array((footer.length - RUN_TRAILER_BYTES) / 4)
  bytesOfWords(fences).set(footer.subarray(0, -RUN_TRAILER_BYTES))
  return { facts: peekRunFacts(footer, fileBytes), fences }
}
