// The broker configs of groups of the consumer protocol (KIP-848).

export const consumerGroupConfigs = {
  //
}
