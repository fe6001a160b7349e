// IP addresses and subnets in CIDR notation, as the hosts of ACLs use them (KIP-1276).

export interface IpAddress {
  readonly bits: 32 | 128
  readonly value: bigint
}

export interface Subnet {
  readonly bits: IpAddress['bits']
  readonly first: bigint
  readonly last: bigint
  /** Whether the written address has bits set beyond the prefix, as in `10.1.2.3/8`. They are ignored. */
  readonly hasHostBits: boolean
}

const IPV6_GROUPS = 8
/** Leading zeros are rejected, because some parsers read them as octal. */
const OCTET = /^(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)$/
/** The upper 96 bits of an IPv4-mapped IPv6 address. */
const IPV4_MAPPED = 0xffffn

/** Returns undefined if the text is not an IP address. An IPv6 zone is ignored. */
export function parseIpAddress(text: string): IpAddress | undefined {
  const bits = text.includes(':') ? 128 : 32
  const value = bits === 32 ? parseIpv4(text) : parseIpv6(text.replace(/%.+$/, ''))
  return value === undefined ? undefined : { bits, value }
}

/**
 * Returns undefined unless the text is `address/prefix length`. As in Kafka, the address may have host bits set, and
 * must not be IPv4-mapped, because a node sees such a client by its IPv4 address.
 */
export function parseSubnet(text: string): Subnet | undefined {
  const [, start, length] = /^([\da-f.:]+)\/(\d{1,3})$/i.exec(text) ?? []
  if (start === undefined) return undefined
  // Versions up to 0.3.0 stored `fd00::/8` as `fd00:0:0:0:0:0:0:/8`.
  const address = parseIpAddress(/^(?:[^:]+:){7}$/.test(start) ? `${start}0` : start)
  if (address === undefined || Number(length) > address.bits) return undefined
  const { bits, value } = address
  if (value >> 32n === IPV4_MAPPED) return undefined
  const hostMask = (1n << BigInt(bits - Number(length))) - 1n
  return { bits, first: value & ~hostMask, last: value | hostMask, hasHostBits: (value & hostMask) !== 0n }
}

/** An IPv4 subnet contains no IPv6 address, and the other way round. */
export const subnetContains = ({ bits, first, last }: Subnet, address: IpAddress): boolean =>
  address.bits === bits && address.value >= first && address.value <= last

function parseIpv4(text: string): bigint | undefined {
  const octets = text.split('.')
  if (octets.length !== 4 || !octets.every((octet) => OCTET.test(octet))) return undefined
  return BigInt(octets.reduce((value, octet) => value * 256 + Number(octet), 0))
}

function parseIpv6(text: string): bigint | undefined {
  const lastGroupAt = text.lastIndexOf(':') + 1
  const ipv4 = parseIpv4(text.slice(lastGroupAt))
  const hex = ipv4 === undefined ? text : `${text.slice(0, lastGroupAt)}0:0`
  const [before = [], after, ...more] = hex.split('::').map((part) => (part === '' ? [] : part.split(':')))
  const omitted = IPV6_GROUPS - before.length - (after?.length ?? 0)
  if (more.length > 0 || (after === undefined ? omitted !== 0 : omitted < 1)) return undefined
  const groups = [...before, ...Array<string>(omitted).fill('0'), ...(after ?? [])]
  if (!groups.every((group) => /^[\da-f]{1,4}$/i.test(group))) return undefined
  return BigInt(`0x${groups.map((group) => group.padStart(4, '0')).join('')}`) | (ipv4 ?? 0n)
}
