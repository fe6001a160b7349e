// The errors of the BullMQ backend: what Chronik lacks, and the failures that BullMQ's own backends word in one way.

import { QueueError } from '#clients/queue/errors.ts'

export const unsupported = (what: string, advice?: string): QueueError =>
  new QueueError('unsupported', `Chronik does not support ${what}${advice === undefined ? '' : `; ${advice}`}`)

/** `code` is BullMQ's `ErrorCode`. */
const coded = (code: number, message: string): Error => Object.assign(new Error(message), { code })

export const missingJob = (id: string, command: string): Error => coded(-1, `Missing key for job ${id}. ${command}`)

export const missingLock = (id: string, command: string, cause?: unknown): Error =>
  Object.assign(coded(-2, `Missing lock for job ${id}. ${command}`), cause === undefined ? {} : { cause })

export const notInState = (id: string, state: string, command: string): Error =>
  coded(-3, `Job ${id} is not in the ${state} state. ${command}`)

export const lockMismatch = (id: string, command: string): Error =>
  coded(-6, `Lock mismatch for job ${id}. Cmd ${command} from active`)

export const ownedByScheduler = (id: string, command: string): Error =>
  coded(-8, `Job ${id} belongs to a job scheduler and cannot be removed directly. ${command}`)
