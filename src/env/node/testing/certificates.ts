// Test support: an authority and certificates that it signed, made anew for each run.

import type { TlsIdentity } from '../../tls.ts'
import { CertificateAuthority } from '../certificate-authority.ts'

export class TestAuthority {
  readonly #authority: CertificateAuthority
  /** As whoever trusts it is given it. */
  readonly certificate: Uint8Array

  constructor(name: string, parent?: TestAuthority) {
    this.#authority = CertificateAuthority.make(name, 1, parent && parent.#authority)
    this.certificate = Buffer.from(this.#authority.certificate)
  }

  /** Good for the host names `localhost` and `names`, and for 127.0.0.1, and for so many days. */
  identity(name: string, names: readonly string[] = [], days = 1): TlsIdentity {
    const hosts = ['localhost', '127.0.0.1', ...names]
    const { certificate, key } = this.#authority.issue(name, { hosts, days })
    return { certificates: Buffer.from(`${certificate}${this.#authority.certificate}`), key: Buffer.from(key) }
  }
}
