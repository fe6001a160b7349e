// Brings the programs of a control plane onto this machine: Kubernetes, etcd and Helm from conda-forge, nftables from Debian.

import path from 'node:path'
import { cachePath } from '../../../harness/paths.ts'
import { provide, installFromConda } from '../../../harness/install/provide.ts'
import { whyNoNamespaces } from '../../../harness/not-runnable.ts'

const packages = ['kubernetes-server=1.34.3', 'kubernetes-client=1.34.3', 'kubernetes-helm=4.2.0', 'etcd=3.4.16']
const cache = cachePath('kubernetes')

/** Where the programs lie. Its name follows the versions, so that another list is another directory. */
export const programs = path.join(cache, packages.map((name) => name.replace(/^.*=/, '')).join('-'), 'bin')

/** Returns undefined when everything is there, else why it can't be. */
export async function installPrograms(): Promise<string | undefined> {
  return whyNoNamespaces() ?? (await provide('networks')) ?? installFromConda(path.dirname(programs), packages)
}
