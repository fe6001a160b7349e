// Decides where a push may go: to the origins that the operator lists, at public addresses or in the listed subnets.

import {
  type IpAddress,
  parseIpAddress,
  parseSubnet,
  type Subnet,
  subnetContains,
} from '#foundation/security/acls/subnet.ts'

const subnetsOf = (texts: string): Subnet[] => texts.split(/\s+/).map((text) => parseSubnet(text)!)

/**
 * No setting allows these: "this host", link-local, multicast and reserved addresses, the clouds' metadata services, and
 * the IPv6 ranges that lead to an IPv4 address (NAT64, Teredo and 6to4).
 */
const FORBIDDEN = subnetsOf(`0.0.0.0/8 169.254.0.0/16 224.0.0.0/3 100.100.100.200/32 168.63.129.16/32 192.0.0.192/32
  fe80::/10 ff00::/8 fd00:ec2::/32 fd20:ce::254/128 64:ff9b::/96 64:ff9b:1::/48 2001::/32 2002::/16`)
/** The other special-purpose ranges of IANA that are not globally reachable. */
const PRIVATE = subnetsOf(`10.0.0.0/8 100.64.0.0/10 127.0.0.0/8 172.16.0.0/12 192.0.0.0/24 192.0.2.0/24 192.88.99.0/24
  192.168.0.0/16 198.18.0.0/15 198.51.100.0/24 203.0.113.0/24 2001::/23 2001:db8::/32 3fff::/20`)
const GLOBAL_IPV6 = parseSubnet('2000::/3')!

/** Apart from loopback, the first /64 holds the unspecified address and the forms that embed an IPv4 address. */
const embedsIpv4 = ({ bits, value }: IpAddress): boolean => bits === 128 && value >> 64n === 0n && value !== 1n

/** Returns why no connection may go to the IP address, if so. */
export function addressRefusal(text: string, allowedSubnets: readonly Subnet[]): string | undefined {
  const address = parseIpAddress(text)
  if (address === undefined) return `${text} is not an IP address`
  const isIn = (subnets: readonly Subnet[]): boolean => subnets.some((subnet) => subnetContains(subnet, address))
  if (embedsIpv4(address) || isIn(FORBIDDEN)) return `the address ${text} is never allowed`
  const isPublic = !isIn(PRIVATE) && (address.bits === 32 || subnetContains(GLOBAL_IPV6, address))
  return isPublic || isIn(allowedSubnets) ? undefined : `the address ${text} is not public, and not in allowSubnets`
}

/** Returns the origin that an entry of `allow` names, or undefined if it is none. Without a scheme, it is HTTPS. */
export function allowedOriginOf(text: string): string | undefined {
  const url = URL.parse(text.includes('://') ? text : `https://${text}`)
  return url !== null && isHttp(url) && url.href === `${url.origin}/` && !url.host.includes('*')
    ? url.origin
    : undefined
}

/** Returns why an endpoint may not have this URL, if so. It quotes only the origin, because the rest may hold a token. */
export function urlRefusal(
  text: string,
  { origins, subnets }: { readonly origins: readonly string[]; readonly subnets: readonly Subnet[] },
): string | undefined {
  const url = URL.parse(text)
  if (url === null || !isHttp(url)) return 'the URL must begin with https:// or http://'
  if (url.username !== '' || url.password !== '') return 'the URL must not have a user name or a password'
  if (!origins.includes(url.origin)) return `${url.origin} is not in "allow"`
  const host = url.hostname.replace(/^\[(.*)\]$/, '$1')
  return parseIpAddress(host) === undefined ? undefined : addressRefusal(host, subnets)
}

const isHttp = ({ protocol }: URL): boolean => protocol === 'https:' || protocol === 'http:'
