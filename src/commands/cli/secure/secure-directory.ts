// The directory of `chronik secure`. `authority.pem` and its key are the CA, `node-N` holds the files to install on
// node N, and the client config files are at the top level.

import { CertificateAuthority, type Issued, issuedTo } from '#foundation/env/node/tls/certificate-authority.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { readPrivateFile, writePrivateFile } from '#foundation/env/node/files/private-file.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'
import { Failure } from '#foundation/base/failure.ts'
import { type ClientConnectionSettings, clientFiles, type NamedFile } from './client-files.ts'

const AUTHORITY_DAYS = 3_650
/** Added to every node certificate, so that a node can be reached from its own machine. */
const OWN_HOSTS = ['localhost', '127.0.0.1']
const NODE = /^node-(\d+)$/

export const NODE_PEM_FILE_NAMES = { certificate: 'node.pem', authority: 'authority.pem' } as const

export class SecureDirectory {
  readonly path: string
  readonly #authority: CertificateAuthority

  private constructor(path: string, authority: CertificateAuthority) {
    this.path = path
    this.#authority = authority
  }

  /** Opens the directory, and creates it and its CA if they do not exist. */
  static async open(path: string): Promise<SecureDirectory> {
    await new NodeDisk().makeDirectory(path)
    return new SecureDirectory(path, await authorityIn(path))
  }

  /** Opens the directory. Throws `Failure` if it has no CA. */
  static async existing(path: string): Promise<SecureDirectory> {
    if ((await readPrivateFile(`${path}/authority.key`)) !== undefined) return this.open(path)
    throw new Failure(`${path} has no CA; "chronik secure init --dir ${quoteShellWord(path)}" creates one`)
  }

  async has(name: string): Promise<boolean> {
    return (await new NodeDisk().stat(`${this.path}/${name}`)) !== undefined
  }

  async nodes(): Promise<readonly number[]> {
    const names = (await new NodeDisk().list(this.path)).map(({ name }) => NODE.exec(name)?.[1])
    return names.flatMap((id) => (id === undefined ? [] : [Number(id)])).toSorted((id, other) => id - other)
  }

  async clients(): Promise<readonly string[]> {
    return (await new NodeDisk().list(this.path))
      .filter(({ name }) => name.endsWith('.pem') && name !== NODE_PEM_FILE_NAMES.authority)
      .map(({ name }) => name.slice(0, -'.pem'.length))
      .toSorted()
  }

  /** Creates a node's directory, with its certificate and `files`. */
  async addNode(
    id: number,
    options: { readonly hosts: readonly string[]; readonly days: number },
    files: readonly NamedFile[],
  ): Promise<void> {
    const directory = this.nodePath(id)
    await new NodeDisk().makeDirectory(directory)
    const hosts = [...new Set([...options.hosts, ...OWN_HOSTS])]
    const issued = this.#authority.issue(`node-${id}`, { hosts, days: options.days })
    for (const { name, text } of [
      { name: NODE_PEM_FILE_NAMES.certificate, text: bundle(issued) },
      { name: NODE_PEM_FILE_NAMES.authority, text: this.#authority.certificate },
      ...files,
    ]) {
      await writePrivateFile(`${directory}/${name}`, text)
    }
  }

  readNodeFile(id: number, name: string): Promise<string | undefined> {
    return readPrivateFile(`${this.nodePath(id)}/${name}`)
  }

  nodePath(id: number): string {
    return `${this.path}/node-${id}`
  }

  /** The path of the CA certificate, which is the clients' truststore. */
  get authorityPath(): string {
    return `${this.path}/${NODE_PEM_FILE_NAMES.authority}`
  }

  /** Issues a client certificate and returns its path. */
  async addClient(name: string, days: number): Promise<string> {
    const path = `${this.path}/${name}.pem`
    await writePrivateFile(path, bundle(this.#authority.issue(name, { hosts: [], days })))
    return path
  }

  async writeClientFiles(name: string, access: ClientConnectionSettings): Promise<void> {
    for (const file of clientFiles(name, access)) {
      await writePrivateFile(`${this.path}/${file.name}`, file.text)
    }
  }

  /**
   * Reissues every certificate that this CA signed, for the same names and hosts. Returns the names of their owners.
   */
  async renew(days: number): Promise<readonly string[]> {
    const [nodes, clients] = [await this.nodes(), await this.clients()]
    const all = [
      ...nodes.map((id) => [`node-${id}`, `${this.nodePath(id)}/${NODE_PEM_FILE_NAMES.certificate}`]),
      ...clients.map((name) => [name, `${this.path}/${name}.pem`]),
    ]
    const renewed: string[] = []
    for (const [owner = '', path = ''] of all) {
      const before = (await readPrivateFile(path)) ?? ''
      if (!this.#authority.hasSigned(before)) continue
      const { name, hosts } = issuedTo(before)
      await writePrivateFile(path, bundle(this.#authority.issue(name, { hosts, days })))
      renewed.push(owner)
    }
    return renewed
  }
}

async function authorityIn(directory: string): Promise<CertificateAuthority> {
  const [certificatePath, keyPath] = [`${directory}/${NODE_PEM_FILE_NAMES.authority}`, `${directory}/authority.key`]
  const certificate = await readPrivateFile(certificatePath)
  const key = await readPrivateFile(keyPath)
  if (certificate === undefined && key === undefined) {
    const made = CertificateAuthority.make('Chronik authority', AUTHORITY_DAYS)
    await writePrivateFile(keyPath, made.key)
    await writePrivateFile(certificatePath, made.certificate)
    return made
  }
  const known =
    certificate === undefined || key === undefined ? undefined : CertificateAuthority.from({ certificate, key })
  if (known !== undefined) return known
  throw new Failure(
    `${certificatePath} and the authority.key in the same directory are not a CA that "chronik secure" created; give another --dir`,
  )
}

const bundle = ({ certificate, key }: Issued): string => certificate + key
