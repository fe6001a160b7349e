// Clusters as texts name them, `host:port,…`.

import { parseAddresses, type Address } from '../../base/given-values.ts'
import type { ClientEnv } from '../../client/client-env.ts'
import { Cluster, type BootstrapOptions } from '../../client/cluster.ts'

export function addressesOf(bootstrap: string): Address[] {
  return parseAddresses(bootstrap, 'the nodes to ask')
}

/** With a client of its own, which is closed afterwards. */
export async function withClusterAt<T>(
  env: ClientEnv,
  bootstrap: string,
  use: (cluster: Cluster) => Promise<T>,
  options: Partial<BootstrapOptions> = {},
): Promise<T> {
  const cluster = new Cluster(env, { ...options, bootstrap: addressesOf(bootstrap) })
  try {
    return await use(cluster)
  } finally {
    cluster.close()
  }
}
