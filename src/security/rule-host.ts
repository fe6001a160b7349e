// Addresses as access rules have them, which is as Java writes them: of IPv6, all eight groups. `::1` never met a rule in Kafka.

const GROUPS = 8

export function ruleHost(host: string): string {
  if (!host.includes('::') || host.includes('.')) return host
  const [address = '', ...zone] = host.toLowerCase().split('%')
  const [before = [], after = []] = address.split('::').map((part) => part.split(':').filter((group) => group !== ''))
  const missing = Math.max(0, GROUPS - before.length - after.length)
  const groups = [...before, ...Array<string>(missing).fill('0'), ...after]
  return [groups.join(':'), ...zone].join('%')
}
