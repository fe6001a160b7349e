// The checks of ids for the batches of one Produce request (law R22 in docs/laws.md).

import { withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import type { BatchIdCheck } from '#kafka/deduplication/deduplication-service.ts'
import { IdCheck } from '#kafka/deduplication/id-check.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { Services } from '../services.ts'
import type { ProduceOperation } from './produce-operation.ts'
import { mayWriteToTarget } from './schedule-target.ts'
import { mayBeAppended } from './schema-ids.ts'

export const mayNeedIdCheck = (services: Services, partition: Partition, records: Uint8Array | null): boolean =>
  mayBeAppended(partition, records) && services.deduplication.mayNeedCheck(partition, records)

export class IdChecks {
  readonly #checks = new Map<Uint8Array | null, { readonly partition: Partition; readonly check: BatchIdCheck }>()
  readonly #pending: Promise<unknown>[] = []

  /** Undefined if no batch needs a check. */
  static begin(services: Services, { batches, context }: ProduceOperation): IdChecks | undefined {
    let checks: IdChecks | undefined
    for (const { target: partition, records, isRestore } of batches) {
      if (typeof partition === 'number' || isRestore || !mayNeedIdCheck(services, partition, records)) continue
      if (partition.schedules && !mayWriteToTarget(withoutDenialLogging(services.authorizer), context, partition))
        continue
      const { check, done } = services.deduplication.begin(partition, records!)
      checks ??= new IdChecks()
      checks.#checks.set(records, { partition, check })
      if (done !== undefined) checks.#pending.push(done)
    }
    return checks
  }

  get answered(): Promise<unknown> | undefined {
    return this.#pending.length > 1 ? Promise.all(this.#pending) : this.#pending[0]
  }

  /** Undefined if the batch has no check, or its partition was replaced during the wait. */
  of(partition: Partition, records: Uint8Array | null): BatchIdCheck | undefined {
    const begun = this.#checks.get(records)
    return begun?.partition === partition ? begun.check : undefined
  }

  /** Keeps the ids claimed until `append` has ended. */
  until<Result>(append: () => Result | Promise<Result>): Result | Promise<Result> {
    let result: Result | Promise<Result> | undefined
    try {
      result = append()
      return result instanceof Promise ? result.finally(() => this.#end()) : result
    } finally {
      if (!(result instanceof Promise)) this.#end()
    }
  }

  #end(): void {
    for (const { check } of this.#checks.values()) if (check instanceof IdCheck) check.end()
  }
}
