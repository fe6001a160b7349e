// The messages of share consumers that fetch and acknowledge records (KIP-932).

export const SHARE_FETCH_APIS = {
  //
} as const
