// The broker configs of transactions.

export const transactionConfigs = {
  //
}
