// The messages of share group membership and administration (KIP-932).

export const SHARE_GROUP_APIS = {
  //
} as const
