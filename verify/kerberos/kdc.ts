// Runs MIT's KDC on loopback, for our realm and for two foreign realms that ours trusts. DNS look-ups are off.

import { existsSync, globSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { aptInstallIfMissing, throwIfInstallFailed } from '../../harness/install/provide.ts'
import { childProcessEnvironment, Program } from '../../harness/program.ts'

export const REALM = 'OURS.TEST'
const FOREIGN_REALMS = ['FOREIGN.TEST', 'PARTNER.TEST']
const REALMS = [REALM, ...FOREIGN_REALMS]
/** A server still accepts a ticket for this long after its expiry. */
export const CLOCK_SKEW_SECONDS = 15

async function installKerberos(): Promise<void> {
  const isInstalled = async (): Promise<boolean> =>
    ['/usr/sbin/krb5kdc', '/usr/sbin/kadmin.local', '/usr/bin/kinit'].every(existsSync) &&
    globSync('/usr/lib/*/sasl2/libgssapiv2.so').length > 0
  const packages = ['krb5-kdc', 'krb5-admin-server', 'krb5-user', 'libsasl2-modules-gssapi-mit']
  // The installation script of krb5-config would ask DNS for this machine's realm.
  throwIfInstallFailed(await aptInstallIfMissing(isInstalled, packages, { runsScriptsOffline: true }))
}

export class Kdc {
  readonly configFile: string
  readonly #directory: string
  readonly #env: Readonly<Record<string, string>>
  #program: Program | undefined

  constructor(directory: string) {
    this.#directory = directory
    this.configFile = path.join(directory, 'krb5.conf')
    this.#env = { KRB5_CONFIG: this.configFile, KRB5_KDC_PROFILE: this.configFile }
  }

  async start(): Promise<void> {
    await installKerberos()
    writeFileSync(this.configFile, this.#config(`127.0.0.1:${await freePorts(1)}`))
    for (const realm of REALMS) {
      await runOrThrow('/usr/sbin/kdb5_util', ['-r', realm, '-P', 'master', 'create', '-s'], { env: this.#env })
    }
    for (const foreign of FOREIGN_REALMS) {
      const trust = `krbtgt/${REALM}@${foreign}`
      for (const realm of [REALM, foreign]) await this.#admin(realm, 'addprinc', '-pw', 'trust', trust)
    }
    await this.resume()
  }

  /** Starts the KDC's process, also after `stop`. */
  async resume(): Promise<void> {
    const args = ['-n', ...REALMS.flatMap((realm) => ['-r', realm])]
    this.#program = new Program('/usr/sbin/krb5kdc', args, { env: childProcessEnvironment(this.#env) })
    await this.#program.says(/commencing operation/)
  }

  async stop(): Promise<void> {
    await this.#program?.kill()
  }

  /** Creates a principal and its keytab. `options` are those of kadmin's addprinc. */
  async add(principal: string, ...options: string[]): Promise<void> {
    await this.#admin(realmOf(principal), 'addprinc', '-randkey', ...options, principal)
    await this.rotate(principal)
  }

  /** Gives the principal a new key, and adds it to a keytab. */
  rotate(principal: string, keytab = this.keytabOf(principal)): Promise<void> {
    return this.#admin(realmOf(principal), 'ktadd', '-k', keytab, principal)
  }

  /** Derives the principal's key from a password, which raises the key version. */
  setPassword(principal: string, password: string): Promise<void> {
    return this.#admin(realmOf(principal), 'cpw', '-pw', password, principal)
  }

  /** Adds a key to a keytab without asking the KDC, as is usual with Active Directory. */
  async addKeyFromPassword(
    keytab: string,
    key: { principal: string; password: string; version: number },
  ): Promise<void> {
    const entry = `addent -password -p ${key.principal} -k ${key.version} -e aes256-cts-hmac-sha1-96`
    await runOrThrow('ktutil', [], { env: this.#env, input: `${entry}\n${key.password}\nwkt ${keytab}\nquit\n` })
  }

  removeOldKeys(principal: string): Promise<void> {
    return this.#admin(realmOf(principal), 'ktremove', '-k', this.keytabOf(principal), principal, 'old')
  }

  keytabOf(principal: string): string {
    return path.join(this.#directory, `${principal.replaceAll(/\W/g, '-')}.keytab`)
  }

  /** Runs kinit, which replaces the principal's tickets. Returns the environment of a program that uses them. */
  async kinit(principal: string, ...options: string[]): Promise<Record<string, string>> {
    const env = { KRB5_CONFIG: this.configFile, KRB5CCNAME: `FILE:${this.keytabOf(principal)}.tickets` }
    await runOrThrow('kinit', [...options, '-k', '-t', this.keytabOf(principal), principal], { env })
    return env
  }

  async #admin(realm: string, ...command: string[]): Promise<void> {
    await runOrThrow('/usr/sbin/kadmin.local', ['-r', realm, ...command], { env: this.#env })
  }

  #config(address: string): string {
    const realms = REALMS.map(
      (realm) => `${realm} = {
  kdc = ${address}
  kdc_listen = ${address}
  kdc_tcp_listen = ${address}
  max_renewable_life = 1d
  database_name = ${this.#directory}/${realm}
  key_stash_file = ${this.#directory}/${realm}.stash
}`,
    )
    return `[libdefaults]
default_realm = ${REALM}
clockskew = ${CLOCK_SKEW_SECONDS}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
[domain_realm]
localhost = ${REALM}
[logging]
default = STDERR
[realms]
${realms.join('\n')}
`
  }
}

const realmOf = (principal: string): string => principal.split('@')[1]!
