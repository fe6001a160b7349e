// The TLS setup of a listener: its certificates, and the mapping from client certificates to principals.

import type { NetListener } from '#foundation/env/network.ts'
import type { ListenTls } from '#foundation/env/tls.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'

export interface ListenerEncryption {
  readonly tls: Omit<ListenTls, 'onRefused'>
  /** The principal for a verified client certificate in DER. Undefined if no mapping rule matches its name. */
  principalOf(certificate: Uint8Array): Principal | undefined
  /** Called once the port is bound. From then on the listener's certificates can be replaced. */
  onListening(listener: NetListener): void
}
