// Warns of a principal that probably does not name the intended user or group, judging by this node's configs and the
// SCRAM users.

import type { KnownPrincipals } from '#foundation/security/acls/risky-acl.ts'
import { principalWarning, userGroupNamesOf } from '#foundation/security/identity/user-group-names.ts'
import type { MetadataView } from './metadata-view.ts'

type Metadata = Pick<MetadataView, 'image' | 'brokerConfigLayers'>

export function knownPrincipalsAt(metadata: Metadata): KnownPrincipals {
  const { users } = metadata.image
  return { names: userGroupNamesOf(metadata.brokerConfigLayers().staticBroker), hasPassword: (user) => users.has(user) }
}

/** Returns a function from a principal to its warning, or to undefined if there is none. */
export function principalWarningsAt(metadata: Metadata): (principal: string) => string | undefined {
  const { names, hasPassword } = knownPrincipalsAt(metadata)
  return (principal) => principalWarning(names, principal, hasPassword)
}
