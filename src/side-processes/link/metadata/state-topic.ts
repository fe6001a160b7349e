// Opens a cluster link's state topic, which is a stored set (`restore/stored-set.ts`). It lists the ACLs, quotas,
// revocations and configs that the link created, so that the link never removes an operator's (decision 0053). An entry
// is added before its item is created, and deleted after that is removed. The state topic also records the schema
// registry's IMPORT mode, and the topics that the source may have re-created (`unconfirmed`).

import { LINK_STATE_TOPIC } from '#foundation/base/features/link-status.ts'
import { StoredSet } from '#side-processes/restore/stored-set.ts'
import { type LinkScope, withAclHint } from './scope.ts'

const NEEDED_ACL = `Create, Read and Write on the topic ${LINK_STATE_TOPIC} of this cluster`

/** This function and the set's methods throw LinkError and the client's errors. */
export const readLinkState = (
  { destination, sourceClusterId }: Pick<LinkScope, 'destination' | 'sourceClusterId'>,
  kind: 'acl' | 'quota' | 'revocation' | 'group-config' | 'topic-config' | 'registry' | 'unconfirmed',
): Promise<StoredSet> =>
  StoredSet.read(destination, {
    topic: LINK_STATE_TOPIC,
    kind,
    sourceClusterId,
    explain: (request) => withAclHint(NEEDED_ACL, request),
  })
