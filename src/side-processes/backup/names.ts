// The object names of a backup. Each base has its own folder, in which chunks and pages sort in write order.
//
//   backups/<backup>/<time>-<random>/chunks/<number>-<time>-<random>
//                                   /pages/<number of its last chunk>-<time>-<random>

import type { Random } from '#foundation/env/env.ts'

const FOLDER = 'backups/'
const NUMBER_DIGITS = 10
const TIME_DIGITS = 14
const RANDOM_BYTES = 6

/** A backup name may contain only characters that are valid in a path component of an object name. */
export const BACKUP_NAME = /^[A-Za-z0-9_=-][A-Za-z0-9_=.-]{0,99}$/

export interface ParsedChunkId {
  /** The sequence number, from 0, of the chunk or of the page's last chunk. */
  readonly number: number
  /** When the object was written, by the writer's clock. */
  readonly timeMs: number
  /** The complete last path component of the object name. */
  readonly word: string
}

export const backupFolderOf = (backup: string): string => `${FOLDER}${backup}/`
/**
 * The name prefix of the store check's probe objects. It is not a folder, because that would be mistaken for a base.
 */
export const storeCheckObjectPrefix = (backup: string): string => `${backupFolderOf(backup)}store-check-`
export const backupsFolder = FOLDER
export const chunkFolder = (base: string): string => `${base}chunks/`
export const indexPageFolder = (base: string): string => `${base}pages/`

export const newBaseFolder = (backup: string, nowMs: number, random: Random): string =>
  `${backupFolderOf(backup)}${digits(nowMs, TIME_DIGITS)}-${randomText(random)}/`

/** Returns when the base in `folder` was started, or undefined if the name is not that of a base. */
export function baseStartMsOf(folder: string): number | undefined {
  const began = /\/(\d{14})-[0-9a-f]{12}\/$/.exec(folder)?.[1]
  return began === undefined ? undefined : Number(began)
}

export function newChunkId(number: number, timeMs: number, random: Random): string {
  return `${digits(number, NUMBER_DIGITS)}-${digits(timeMs, TIME_DIGITS)}-${randomText(random)}`
}

/** Returns a listing key that sorts just before all objects with this sequence number. */
export const listKeyBeforeChunk = (number: number): string => digits(number, NUMBER_DIGITS)

/** Returns undefined if `word` is not the id of a chunk or page. */
export function parseChunkId(word: string): ParsedChunkId | undefined {
  const [, number, time] = /^(\d{10})-(\d{14})-[0-9a-f]{12}$/.exec(word) ?? []
  if (number === undefined || time === undefined) return undefined
  return { number: Number(number), timeMs: Number(time), word }
}

const digits = (value: number, count: number): string => String(Math.max(0, Math.trunc(value))).padStart(count, '0')

const randomText = (random: Random): string => Buffer.from(random.bytes(RANDOM_BYTES)).toString('hex')
