// Stands in for a cloud provider by assigning an address to each LoadBalancer Service. kube-proxy does the routing.

import { loadBalancerAddress } from './addresses.ts'
import type { Service } from './objects.ts'
import { ApiError, type KubeApi } from './plane.ts'

export class LoadBalancers {
  readonly #api: KubeApi
  #given = 0
  readonly #served = new Set<string>()

  constructor(api: KubeApi) {
    this.#api = api
  }

  onService(type: 'ADDED' | 'MODIFIED' | 'DELETED', service: Service): void {
    const { uid, name, namespace = '' } = service.metadata
    const has = service.status?.loadBalancer?.ingress?.length ?? 0
    if (type === 'DELETED' || service.spec.type !== 'LoadBalancer' || has > 0) return
    if (this.#served.has(uid)) return
    this.#served.add(uid)
    const ingress = [{ ip: loadBalancerAddress(this.#given++), ipMode: 'VIP' }]
    this.#api
      .patch(`/api/v1/namespaces/${namespace}/services/${name}/status`, { status: { loadBalancer: { ingress } } })
      .catch((error: unknown) => {
        if (!(error instanceof ApiError) || error.status !== 404) throw error // 404 means the Service was deleted
      })
  }
}
