// The record that a payload thread is checking. It is in shared memory, because a thread that is stuck in a pattern
// can't answer.

/* oxlint-disable no-restricted-globals -- these atomic operations never wait, and the simulator runs both sides */

export type CheckProgress = Int32Array

const [INDEX, BYTES] = [0, 1]
const NO_RECORD = -1

export const newCheckProgress = (): CheckProgress => new Int32Array(new SharedArrayBuffer(8)).fill(NO_RECORD)

export function markRecord(progress: CheckProgress, index: number, bytes: number): void {
  Atomics.store(progress, BYTES, bytes)
  Atomics.store(progress, INDEX, index)
}

export const markNoRecord = (progress: CheckProgress): void => markRecord(progress, NO_RECORD, 0)

/** `bytes` may be those of the next record, if the thread is just moving on. */
export function markedRecord(progress: CheckProgress): { readonly index: number; readonly bytes: number } | undefined {
  const index = Atomics.load(progress, INDEX)
  return index === NO_RECORD ? undefined : { index, bytes: Atomics.load(progress, BYTES) }
}
