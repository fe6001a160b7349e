// The methods of BullMQ's backend for what Chronik lacks. Those that would change something are refused by name. Those
// that only read report that there is nothing, which is true, because it can't have been created.

// oxlint-disable-next-line no-restricted-imports -- BullMQ's backend is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { unsupported } from './refusals.ts'

const refuse = (what: string, advice?: string): Promise<never> => Promise.reject(unsupported(what, advice))

export class MissingFeatures extends EventEmitter {
  addFlow(): Promise<never> {
    return refuse('flows')
  }

  moveToWaitingChildren(): Promise<never> {
    return refuse('flows, and so moveToWaitingChildren')
  }

  removeChildDependency(): Promise<never> {
    return refuse('flows, and so removeChildDependency')
  }

  setRateLimit(): Promise<never> {
    return refuse('rateLimit', 'use limiter or setGlobalRateLimit, and moveToDelayed for one job')
  }

  removeRateLimitKey(): Promise<never> {
    return refuse('removeRateLimitKey')
  }

  trimEvents(): Promise<never> {
    return refuse('trimEvents', "the retention.ms of the queue's events topic deletes them")
  }

  /** The brokers hold jobs back without telling a client for how long. */
  getRateLimitTtl(): Promise<never> {
    return refuse('getRateLimitTtl')
  }

  async removeUnprocessedChildren(): Promise<void> {}

  async getDependencies(): Promise<{ processed: {}; unprocessed: string[]; ignored: {}; failed: string[] }> {
    return { processed: {}, unprocessed: [], ignored: {}, failed: [] }
  }

  async getDependencyCounts(_id: string, types: string[]): Promise<number[]> {
    return types.map(() => 0)
  }

  async getProcessedChildrenValues(): Promise<Record<string, string>> {
    return {}
  }

  async getIgnoredChildrenFailures(): Promise<Record<string, string>> {
    return {}
  }

  async paginate(): Promise<{ cursor: string; items: never[]; total: number; jobs: never[] }> {
    return { cursor: '0', items: [], total: 0, jobs: [] }
  }

  /** A worker's option `metrics` is refused. */
  async getMetrics(): Promise<[string[], string[], number]> {
    return [[], [], 0]
  }

  async removeOrphanedJobs(): Promise<number> {
    return 0
  }

  async removeDeprecatedPriorityKey(): Promise<number> {
    return 0
  }

  /** A connection has its name from the start. */
  async setName(): Promise<void> {}
}
