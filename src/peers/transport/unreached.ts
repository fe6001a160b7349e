// Why another node is not reached, told so that a person knows where to look: at the name, at the node, or at what lies between.

import { hostPort } from '../../base/hosts.ts'
import type { NetAddress } from '../../env/network.ts'

/** By the codes of a NetError. Others come from connections that break off, and say less than their message. */
const FAULTS = {
  ENOTFOUND: 'unknown-name',
  EAI_AGAIN: 'no-name-server',
  ECONNREFUSED: 'refused',
  ETIMEDOUT: 'silent',
  EHOSTUNREACH: 'silent',
  ENETUNREACH: 'silent',
} as const

/** `network`: the connection itself failed in another way. */
export type ReachFault = (typeof FAULTS)[keyof typeof FAULTS] | 'network'

export function reachFaultOf(code: string): ReachFault {
  return Object.hasOwn(FAULTS, code) ? FAULTS[code as keyof typeof FAULTS] : 'network'
}

/** `reason` is what the connection failed with. */
export function unreachedText(fault: string, address: NetAddress, reason: string): string {
  switch (fault) {
    case 'unknown-name':
      return `the host name ${address.host} does not resolve`
    case 'no-name-server':
      return `no DNS server responds for ${address.host}`
    case 'refused':
      return `nothing listens on ${hostPort(address)}`
    case 'silent':
      return `${hostPort(address)} does not answer`
    default:
      return reason
  }
}
