// Remembers in the destination which ACLs and quotas a link created, so that it never removes an operator's (decision 0053). An item is
// recorded before it is created, and forgotten after it is removed.

import { LINK_LEDGER_TOPIC } from '../../base/features/link-status.ts'
import { Ledger } from '../../restore/ledger.ts'
import { type LinkScope, withAclHint } from './scope.ts'

const NEEDED_ACL = `Create, Read and Write on the topic ${LINK_LEDGER_TOPIC} of this cluster`

/** This function and the ledger's methods throw LinkError and the client's errors. */
export const readLinkLedger = (
  { destination, sourceClusterId }: Pick<LinkScope, 'destination' | 'sourceClusterId'>,
  kind: 'acl' | 'quota' | 'registry' | 'unconfirmed',
): Promise<Ledger> =>
  Ledger.read(destination, {
    topic: LINK_LEDGER_TOPIC,
    kind,
    sourceClusterId,
    explain: (request) => withAclHint(NEEDED_ACL, request),
  })
