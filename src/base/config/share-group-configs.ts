// The broker configs of share group membership (KIP-932).

export const shareGroupConfigs = {
  //
}
