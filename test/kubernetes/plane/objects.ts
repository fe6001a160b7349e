// The parts of the Kubernetes objects that the test cluster reads, with their Kubernetes names.

export interface KubeObject {
  readonly metadata: Metadata
}

export interface Metadata {
  readonly name: string
  readonly namespace?: string
  readonly uid: string
  readonly resourceVersion: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly deletionTimestamp?: string
}

export interface Service extends KubeObject {
  readonly spec: {
    readonly type?: 'ClusterIP' | 'NodePort' | 'LoadBalancer' | 'ExternalName'
    /** `None` for a headless service. */
    readonly clusterIP?: string
    readonly clusterIPs?: readonly string[]
  }
  readonly status?: { readonly loadBalancer?: { readonly ingress?: readonly { ip?: string }[] } }
}

export interface EndpointSlice extends KubeObject {
  readonly addressType: 'IPv4' | 'IPv6' | 'FQDN'
  readonly endpoints?: readonly Endpoint[] | null
}

export interface Endpoint {
  readonly addresses: readonly string[]
  readonly hostname?: string
  /** `ready` is true or absent for usable endpoints. With publishNotReadyAddresses, that is every pod with an address. */
  readonly conditions?: { readonly ready?: boolean }
}

export interface NodeObject extends KubeObject {
  readonly status?: { readonly conditions?: readonly { readonly type: string; readonly status: string }[] }
}

export interface VolumeClaim extends KubeObject {
  readonly spec: {
    readonly storageClassName?: string
    readonly volumeName?: string
    readonly accessModes?: readonly string[]
    readonly resources?: { readonly requests?: { readonly storage?: string } }
  }
  readonly status?: { readonly phase?: string }
}

export interface PersistentVolume extends KubeObject {
  readonly spec: {
    readonly storageClassName?: string
    readonly persistentVolumeReclaimPolicy?: string
    readonly local?: { readonly path: string }
    readonly hostPath?: { readonly path: string }
  }
  readonly status?: { readonly phase?: string }
}
