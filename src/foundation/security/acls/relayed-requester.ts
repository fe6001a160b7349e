// A requester that one node has authenticated, in the form in which it names that requester to another node (law R19 in
// docs/laws.md). Only a node is believed.

import { json } from '#foundation/protocol/json.ts'
import type { Requester } from './authorizer.ts'

const { object, optional, string } = json

export const relayedRequester = object({
  principal: object({
    type: string,
    name: string,
    isByToken: optional(json.oneOf(true)),
    isReadOnly: optional(json.oneOf(true)),
    groups: optional(json.array(string)),
    // These describe groups that the credential omits, but whose Deny ACLs apply.
    otherGroups: optional(json.array(string)),
    hasUnknownGroups: optional(json.oneOf(true)),
    unknownGroupPrefixes: optional(json.array(string)),
  }),
  clientHost: string,
  listener: string,
  /** The interface through which the request arrived, for the audit log. */
  via: optional(string),
}) as json.Type<Requester>

/** The value of `RequestHeader.onBehalfOf`. */
export function encodeRequester({ principal, clientHost, listener, via = 'http' }: Requester): string {
  return JSON.stringify({ principal, clientHost, listener, via })
}

/** Throws ProtocolError. */
export function decodeRequester(text: string): Requester {
  return json.decode(relayedRequester, Buffer.from(text), 'the requester')
}
