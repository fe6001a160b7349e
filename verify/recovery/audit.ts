// Compares the ledger that Transfers.java has written with its input.

/** `ledger` must list each account's entries in order. Returns one line for each fault. */
export function auditLedger(transfers: readonly string[], ledger: readonly string[]): string[] {
  const faults: string[] = []
  const due = new Set(
    transfers.flatMap((line) => {
      const [id, from, to, amount] = line.split(' ')
      return [`${id} ${from} -${amount}`, `${id} ${to} ${amount}`]
    }),
  )
  const applied = new Set<string>()
  const balances = new Map<string, number>()
  for (const line of ledger) {
    const [id, account = '', change, balance] = line.split(' ')
    const entry = `${id} ${account} ${change}`
    if (applied.has(entry)) faults.push(`applied twice: ${line}`)
    else if (!due.delete(entry)) faults.push(`not in the input: ${line}`)
    applied.add(entry)
    const before = balances.get(account) ?? 0
    if (before + Number(change) !== Number(balance)) faults.push(`does not follow the balance ${before}: ${line}`)
    balances.set(account, Number(balance))
  }
  const total = [...balances.values()].reduce((sum, one) => sum + one, 0)
  return [
    ...(total === 0 ? [] : [`the balances add up to ${total}`]),
    ...faults,
    ...Array.from(due, (entry) => `never applied: ${entry}`),
  ]
}
