// Warns of a principal that probably does not name the intended user or group, judging by this node's configs and the
// SCRAM users.

import { principalWarning, userGroupNamesOf } from '#foundation/security/identity/user-group-names.ts'
import type { MetadataView } from './metadata-view.ts'

/** Returns a function from a principal to its warning, or to undefined if there is none. */
export function principalWarningsAt(
  metadata: Pick<MetadataView, 'image' | 'brokerConfigLayers'>,
): (principal: string) => string | undefined {
  const names = userGroupNamesOf(metadata.brokerConfigLayers().staticBroker)
  const { users } = metadata.image
  return (principal) => principalWarning(names, principal, (user) => users.has(user))
}
