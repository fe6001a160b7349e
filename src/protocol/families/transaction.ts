// The messages of transactions.

export const TRANSACTION_APIS = {
  //
} as const
