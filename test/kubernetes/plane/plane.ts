// The interface of the test cluster: a real API server with its controllers, machines, pod networks and DNS. `startKubeTestCluster`
// (start.ts) creates one. The cluster and the process that controls it share an isolated sandbox (namespaces.ts), so that process can reach
// every cluster address and name.

export interface KubeTestCluster {
  /** A JSON client of the API server with administrator access. Throws `ApiError` with the server's message. */
  readonly api: KubeApi
  /** The cluster's machines. Each is a Node whose lease is renewed while the machine is running and connected. */
  readonly machines: readonly Machine[]
  /** Contains the control plane's logs, and a directory for each machine. */
  readonly directory: string
  /** The environment variables that `kubectl` and `helm` need. */
  readonly environment: Readonly<Record<string, string>>
  /** Runs kubectl against this cluster and returns its output, or throws if it fails. `helm` works the same way. */
  kubectl(args: readonly string[], input?: string): Promise<string>
  helm(args: readonly string[]): Promise<string>
  /** Creates a pod's network namespace, with a never-used address and access to the cluster's DNS and Services. */
  openPodNetwork(machine: Machine, podUid: string): Promise<PodNetwork>
  /** Creates a network namespace outside the cluster. It reaches load balancers and node ports, but no pods, Services or DNS. */
  openOutsideNetwork(): Promise<PodNetwork>
  /** Makes the DNS server drop all queries, or resume responding. */
  silenceNames(silent: boolean): void
  stop(): Promise<void>
}

/** A machine of the test cluster. Its kubelet starts and stops with `state`, and reaches the API server through `api`. */
export interface Machine {
  readonly name: string
  readonly zone: string
  /** The Node's address. It serves the node ports, and the kubelet on port 10250. */
  readonly address: string
  /** The machine's disk, which holds its volumes and pods. */
  readonly directory: string
  readonly state: MachineState
  /** The machine's own API client, whose requests and watches fail unless `state` is `running`. */
  readonly api: KubeApi
  /**
   * Changes the machine's state. `cut off` partitions it from the others while its processes keep running. `off` is a power loss: all
   * processes in its pod networks are killed and the networks are closed, without notifying any peer. The disk survives.
   */
  become(state: MachineState): Promise<void>
  /**
   * Opens the network namespace in which the machine's kubelet runs. `address` is a local address there (`--node-ip`), but outgoing
   * traffic uses a new source address after each call.
   */
  openNetwork(): Promise<PodNetwork>
  /** Registers a listener that is called after each change of `state`. */
  onChange(listener: (state: MachineState) => void): void
}

export type MachineState = 'running' | 'cut off' | 'off'

export interface PodNetwork {
  /** The name of the network namespace, for `ip netns exec`. */
  readonly namespace: string
  /** The namespace's path, for `nsenter --net=…`. */
  readonly file: string
  readonly address: string
  /** Returns the contents of /etc/resolv.conf for a pod in this Kubernetes namespace. */
  resolvConf(kubeNamespace: string): string
  close(): Promise<void>
}

export interface KubeApi {
  /** `path` is a URL path, such as /api/v1/namespaces/default/pods/one. */
  get<T>(path: string): Promise<T>
  list<T>(path: string, query?: Readonly<Record<string, string>>): Promise<{ items: T[]; resourceVersion: string }>
  create<T>(path: string, object: unknown): Promise<T>
  /** Merge patch; `path` may end in /status. */
  patch<T>(path: string, changes: unknown): Promise<T>
  remove(path: string, query?: Readonly<Record<string, string>>): Promise<void>
  /**
   * Calls `onEvent` for each existing object and then for each change, and resolves when the signal aborts. It reconnects
   * automatically and reports the changes that it missed, including deletions.
   */
  watch<T>(
    path: string,
    onEvent: (type: 'ADDED' | 'MODIFIED' | 'DELETED', object: T) => void,
    signal: AbortSignal,
    query?: Readonly<Record<string, string>>,
  ): Promise<void>
}

/** A failed API request. `status` is the HTTP status, or 0 if there was no response. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  /** The Kubernetes status reason, such as NotFound, AlreadyExists or Conflict. */
  readonly reason: string

  constructor(status: number, reason: string, message: string) {
    super(message)
    this.status = status
    this.reason = reason
  }
}
