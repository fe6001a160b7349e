// Resolves cluster DNS names from Services and their EndpointSlices, as CoreDNS does. ExternalName services and SRV records are not
// supported.

import type { EndpointSlice, Service } from './objects.ts'

type Change = 'ADDED' | 'MODIFIED' | 'DELETED'

/** The label that names an EndpointSlice's Service. */
const ownerLabel = 'kubernetes.io/service-name'

export class ClusterDnsRecords {
  readonly #domain: string
  readonly #services = new Map<string, Service>()
  /** EndpointSlices, keyed by the service's `name.namespace` and then by the slice's id. */
  readonly #slices = new Map<string, Map<string, EndpointSlice>>()

  constructor(domain: string) {
    this.#domain = domain.toLowerCase()
  }

  onService(type: Change, service: Service): void {
    const key = keyOf(service.metadata.name, service.metadata.namespace)
    if (type === 'DELETED') this.#services.delete(key)
    else this.#services.set(key, service)
  }

  onSlice(type: Change, slice: EndpointSlice): void {
    const { labels, namespace, uid } = slice.metadata
    const key = keyOf(labels?.[ownerLabel] ?? '', namespace)
    const slices = this.#slices.get(key) ?? new Map<string, EndpointSlice>()
    if (type === 'DELETED') slices.delete(uid)
    else slices.set(uid, slice)
    if (slices.size === 0) this.#slices.delete(key)
    else this.#slices.set(key, slices)
  }

  /** Whether the name is in the cluster's domain. */
  owns(name: string): boolean {
    return name === this.#domain || name.endsWith(`.${this.#domain}`)
  }

  /** Resolves a lower-case name. Returns an empty list if the name only has subdomains, and undefined if it does not exist. */
  find(name: string): readonly string[] | undefined {
    if (name === this.#domain) return []
    if (!this.owns(name)) return undefined
    const labels = name.slice(0, -this.#domain.length - 1).split('.')
    const kind = labels.pop()
    const namespace = labels.pop()
    const last = labels.pop()
    if (kind === 'pod' && last !== undefined && labels.length === 0) return podAddress(last)
    if (kind !== 'svc') return undefined
    if (namespace === undefined) return []
    if (last === undefined) return this.#hasServiceIn(namespace) ? [] : undefined
    if (labels.length > 1) return undefined
    return this.#ofService(keyOf(last, namespace), labels[0])
  }

  #ofService(key: string, host: string | undefined): readonly string[] | undefined {
    const service = this.#services.get(key)
    if (service === undefined || service.spec.type === 'ExternalName') return undefined
    if (host === undefined && service.spec.clusterIP !== 'None') return service.spec.clusterIPs ?? []
    const addresses = this.#endpoints(key)
      .filter((endpoint) => host === undefined || endpoint.host === host)
      .map(({ address }) => address)
    // As in CoreDNS, a headless service without a ready pod does not exist.
    return addresses.length === 0 ? undefined : addresses
  }

  #endpoints(key: string): { readonly host: string; readonly address: string }[] {
    return [...(this.#slices.get(key)?.values() ?? [])]
      .filter(({ addressType }) => addressType === 'IPv4')
      .flatMap(({ endpoints }) => endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready !== false)
      .flatMap(({ addresses, hostname }) =>
        addresses.map((address) => ({ host: hostname?.toLowerCase() ?? address.replaceAll('.', '-'), address })),
      )
  }

  #hasServiceIn(namespace: string): boolean {
    return [...this.#services.keys()].some((key) => key.endsWith(`.${namespace}`))
  }
}

const keyOf = (name: string, namespace: string | undefined): string => `${name}.${namespace ?? ''}`

/** Parses the address out of a pod name such as `10-244-0-7.default.pod.…`. */
function podAddress(label: string): readonly string[] | undefined {
  const parts = label.split('-')
  const fits = parts.length === 4 && parts.every((part) => /^\d{1,3}$/.test(part) && +part < 256)
  return fits ? [parts.join('.')] : undefined
}
