// The broker configs of share partitions and the share coordinator (KIP-932).

export const sharePartitionConfigs = {
  //
}
