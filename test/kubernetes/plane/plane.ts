// What the test world's control plane and network offer: a real API server with its controllers, machines, pod networks and names.
// `startPlane` (start.ts) makes one. It lives in namespaces that the run made itself and that have no way out, and so does the
// process that steers it (namespaces.ts): here the cluster's addresses and names are in reach of every socket.

export interface Plane {
  /** Requests to the API server as the administrator, JSON in and out. Throws ApiError with the server's message. */
  readonly api: KubeApi
  /** The machines, each a Node object whose lease the plane renews while the machine runs and is on the network. */
  readonly machines: readonly Machine[]
  /** Has the logs of the control plane, and a directory for each machine. */
  readonly directory: string
  /** What the environment of a `kubectl` or `helm` needs. */
  readonly environment: Readonly<Record<string, string>>
  /** Runs kubectl or helm against this cluster; gives what it prints. Throws where it fails. */
  kubectl(args: readonly string[], input?: string): Promise<string>
  helm(args: readonly string[]): Promise<string>
  /** A network namespace with an address that no pod has had before, the cluster's name server and its services in reach. */
  openPodNetwork(machine: Machine, podUid: string): Promise<PodNetwork>
  /** A network namespace outside of the cluster: load balancers and node ports are in reach, no pods, services or names. */
  openOutsideNetwork(): Promise<PodNetwork>
  /** The name server answers nobody until it is told to again. */
  silenceNames(silent: boolean): void
  stop(): Promise<void>
}

/** A machine of the cluster. What stands for its kubelet runs on it: follows `state`, and uses `api`. */
export interface Machine {
  readonly name: string
  readonly zone: string
  /** What its Node object says. Node ports are here, and port 10250 is that of its kubelet. */
  readonly address: string
  /** Its disk: volumes, pods. */
  readonly directory: string
  readonly state: MachineState
  /** The API server as this machine reaches it: requests and watches fail unless it is running. */
  readonly api: KubeApi
  /**
   * `cut off`: nothing passes between this machine and others, what runs on it goes on. `off`: the power is gone, every process in its pod
   * networks is killed at once, and the networks are closed; nobody is told. Its disk stays.
   */
  become(state: MachineState): Promise<void>
  /**
   * The network of the machine itself, for its kubelet, which finds `address` in it (`--node-ip`). The network's own address, by which the
   * machine talks with others, is another each time.
   */
  openNetwork(): Promise<PodNetwork>
  /** Is called after each change of `state`. */
  onChange(listener: (state: MachineState) => void): void
}

export type MachineState = 'running' | 'cut off' | 'off'

export interface PodNetwork {
  /** The name of the network namespace, for `ip netns exec`. */
  readonly namespace: string
  /** Its file, for `nsenter --net=…`. */
  readonly file: string
  readonly address: string
  /** The text of /etc/resolv.conf, for a pod in this namespace of Kubernetes. */
  resolvConf(kubeNamespace: string): string
  close(): Promise<void>
}

export interface KubeApi {
  /** `path` is that of the URL: /api/v1/namespaces/default/pods/one */
  get<T>(path: string): Promise<T>
  list<T>(path: string, query?: Readonly<Record<string, string>>): Promise<{ items: T[]; resourceVersion: string }>
  create<T>(path: string, object: unknown): Promise<T>
  /** Merge patch; `path` may end in /status. */
  patch<T>(path: string, changes: unknown): Promise<T>
  remove(path: string, query?: Readonly<Record<string, string>>): Promise<void>
  /**
   * Calls with each object that there is, then with each change, until the signal aborts; then it resolves. A lost connection is opened
   * again by itself, and what changed in the meantime is told, deletions too.
   */
  watch<T>(
    path: string,
    onEvent: (type: 'ADDED' | 'MODIFIED' | 'DELETED', object: T) => void,
    signal: AbortSignal,
    query?: Readonly<Record<string, string>>,
  ): Promise<void>
}

/** What the API server answered instead of the object. `status` is that of HTTP, 0 where no answer came. */
export class ApiError extends Error {
  override readonly name = 'ApiError'
  readonly status: number
  /** Kubernetes' word for it: NotFound, AlreadyExists, Conflict … */
  readonly reason: string

  constructor(status: number, reason: string, message: string) {
    super(message)
    this.status = status
    this.reason = reason
  }
}
