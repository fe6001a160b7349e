// Normalizes a client address to the form that ACLs use, which is Java's: IPv6 with all eight groups. In Kafka, an ACL
// for `::1` never matches.

const GROUPS = 8

/** The host that a new ACL is stored with. A subnet keeps its spelling, as in Kafka. */
export const storedAclHost = (host: string): string => (host.includes('/') ? host : normalizeAclHost(host))

/** The form in which hosts are compared. */
export function normalizeAclHost(host: string): string {
  if (!host.includes('::') || host.includes('.')) return host
  const [address = '', ...zone] = host.toLowerCase().split('%')
  const [before = [], after = []] = address.split('::').map((part) => part.split(':').filter((group) => group !== ''))
  const missing = Math.max(0, GROUPS - before.length - after.length)
  const groups = [...before, ...Array<string>(missing).fill('0'), ...after]
  return [groups.join(':'), ...zone].join('%')
}
