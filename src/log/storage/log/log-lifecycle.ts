// The lifecycle of one incarnation of a log. Its creation and its drop are each accepted first and journaled later, and
// a drop may be accepted before the creation is journaled. The log rejects calls once it is dropped or its store is
// closed.

import type { LogId } from '#foundation/base/brand.ts'
import { StoreError } from '../store.ts'

export class LogLifecycle {
  readonly #id: LogId
  #isCreateJournaled: boolean
  #drop: 'accepted' | 'journaled' | undefined
  #onDropJournaled: (() => void) | undefined
  #closedReason: string | undefined

  constructor(id: LogId, isCreateJournaled: boolean) {
    this.#id = id
    this.#isCreateJournaled = isCreateJournaled
  }

  get isCreateJournaled(): boolean {
    return this.#isCreateJournaled
  }

  get isDropped(): boolean {
    return this.#drop !== undefined
  }

  get isDropJournaled(): boolean {
    return this.#drop === 'journaled'
  }

  get isClosed(): boolean {
    return this.#closedReason !== undefined
  }

  createJournaled(): void {
    this.#isCreateJournaled = true
  }

  dropAccepted(): void {
    this.#drop = 'accepted'
    this.close(`log ${this.#id} was dropped`)
  }

  dropJournaled(): void {
    this.#drop = 'journaled'
    this.#onDropJournaled?.()
  }

  /**
   * Registers the single listener for the drop being journaled. A recreated log with the same id uses it to delay its
   * own creation.
   */
  onDropJournaled(listener: () => void): void {
    this.#onDropJournaled = listener
  }

  close(reason: string): void {
    this.#closedReason = reason
  }

  /** Throws StoreError `closed` if the log is dropped or its store is closed. Use it for new calls. */
  checkOpen(): void {
    if (this.#closedReason !== undefined) throw new StoreError('closed', this.#closedReason)
  }

  /**
   * Throws StoreError `closed` only if the log is dropped. Use it for work in progress, which may finish while the
   * store closes.
   */
  checkNotDropped(): void {
    if (this.isDropped) throw new StoreError('closed', `log ${this.#id} was dropped`)
  }
}
