// Installs the control plane's programs: Kubernetes, etcd and Helm from conda-forge, and nftables from Debian.

import path from 'node:path'
import { cachePath } from '../../../harness/paths.ts'
import { tryInstall, installFromConda } from '../../../harness/install/provide.ts'
import { whyNoNamespaces } from '../../../harness/not-runnable.ts'

const packages = ['kubernetes-server=1.34.3', 'kubernetes-client=1.34.3', 'kubernetes-helm=4.2.0', 'etcd=3.4.16']
const cache = cachePath('kubernetes')

/** The directory of the binaries. Its name contains the versions, so changing them triggers a new installation. */
export const controlPlaneBinDirectory = path.join(
  cache,
  packages.map((name) => name.replace(/^.*=/, '')).join('-'),
  'bin',
)

/** Installs the programs. Returns undefined on success, or the reason for the failure. */
export async function installControlPlaneBinaries(): Promise<string | undefined> {
  return (
    whyNoNamespaces() ??
    (await tryInstall('networks')) ??
    installFromConda(path.dirname(controlPlaneBinDirectory), packages)
  )
}
