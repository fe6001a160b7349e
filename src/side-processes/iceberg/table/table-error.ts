// The error for a table that cannot be loaded or changed. Failures of the warehouse itself are ObjectStoreErrors.

/**
 * `unavailable`: the catalog did not answer; try again later.
 * `refused`: the catalog denies the request, or a setting is wrong; an operator must act, and then a retry succeeds.
 * `rolled-back`: the table's rows no longer match its checkpoint; the table must stop.
 * `invalid`: the table is damaged, is not Chronik's, or uses a format that Chronik cannot write; the table must stop.
 * `taken-over`: another cluster continues the table; this one must neither commit nor delete.
 */
export type IcebergTableErrorCode = 'unavailable' | 'refused' | 'rolled-back' | 'invalid' | 'taken-over'

export class IcebergTableError extends Error {
  override readonly name = 'IcebergTableError'
  readonly code: IcebergTableErrorCode
  constructor(code: IcebergTableErrorCode, message: string) {
    super(message)
    this.code = code
  }
}
