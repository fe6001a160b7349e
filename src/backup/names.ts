// How the objects of a backup are called. Below the folder of a backup each base has one of its own; below that, chunks and pages are in
// the order in which they were written.
//
//   backups/<backup>/<time>-<random>/chunks/<number>-<time>-<random>
//                                            /pages/<number of its last chunk>-<time>-<random>

import type { Random } from '../env/env.ts'

const FOLDER = 'backups/'
const NUMBER_DIGITS = 10
const TIME_DIGITS = 14
const RANDOM_BYTES = 6

/** Letters, digits, and what else a word of an object's name may have. */
export const BACKUP_NAME = /^[A-Za-z0-9_=-][A-Za-z0-9_=.-]{0,99}$/

export interface ObjectWord {
  /** Of the chunk, or of the last one in the page; from 0. */
  readonly number: number
  /** By the clock of who wrote it. */
  readonly timeMs: number
  /** As it stands in the name. */
  readonly word: string
}

export const folderOf = (backup: string): string => `${FOLDER}${backup}/`
/** Of the store check's probe objects. It is no folder, which would be taken for a base. */
export const probePrefixOf = (backup: string): string => `${folderOf(backup)}store-check-`
export const backupsFolder = FOLDER
export const chunkFolder = (base: string): string => `${base}chunks/`
export const pageFolder = (base: string): string => `${base}pages/`

/** A folder, with its slash. */
export const newBase = (backup: string, nowMs: number, random: Random): string =>
  `${folderOf(backup)}${digits(nowMs, TIME_DIGITS)}-${randomText(random)}/`

/** Of a base; undefined: no backup wrote it. */
export function beganMsOf(folder: string): number | undefined {
  const began = /\/(\d{14})-[0-9a-f]{12}\/$/.exec(folder)?.[1]
  return began === undefined ? undefined : Number(began)
}

export function newWord(number: number, timeMs: number, random: Random): string {
  return `${digits(number, NUMBER_DIGITS)}-${digits(timeMs, TIME_DIGITS)}-${randomText(random)}`
}

/** The place in a list before all with this number. */
export const beforeNumber = (number: number): string => digits(number, NUMBER_DIGITS)

/** Undefined: nothing that a backup wrote. */
export function parseWord(word: string): ObjectWord | undefined {
  const [, number, time] = /^(\d{10})-(\d{14})-[0-9a-f]{12}$/.exec(word) ?? []
  if (number === undefined || time === undefined) return undefined
  return { number: Number(number), timeMs: Number(time), word }
}

const digits = (value: number, count: number): string => String(Math.max(0, Math.trunc(value))).padStart(count, '0')

const randomText = (random: Random): string => Buffer.from(random.bytes(RANDOM_BYTES)).toString('hex')
