// The cluster's machines: their Node objects, and the lease heartbeats that a kubelet would send.

import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { podRouterAddress, podRouterNodeName, machineAddress } from './addresses.ts'
import { KubeClient, type KubeServer } from './kube-client.ts'
import type { PodNetworks } from './network.ts'
import type { NodeObject } from './objects.ts'
import { ApiError, type KubeApi, type Machine, type MachineState, type PodNetwork } from './plane.ts'

const nodes = '/api/v1/nodes'
const leases = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases'

export interface MachineOptions {
  readonly index: number
  readonly zone: string
  readonly directory: string
  readonly server: KubeServer
  readonly networks: PodNetworks
  readonly leaseSeconds: number
  /** True if the machine has no real kubelet, so this class registers it. */
  readonly hasStandIn: boolean
}

export class TestMachine implements Machine {
  readonly name: string
  readonly zone: string
  readonly address: string
  readonly directory: string
  readonly #options: MachineOptions
  readonly #client: KubeClient
  readonly #listeners: ((state: MachineState) => void)[] = []
  #state: MachineState = 'running'

  constructor(options: MachineOptions) {
    this.name = `machine-${options.index}`
    this.zone = options.zone
    this.address = machineAddress(options.index)
    this.directory = path.join(options.directory, this.name)
    this.#options = options
    this.#client = new KubeClient(options.server)
    mkdirSync(this.directory, { recursive: true })
  }

  get index(): number {
    return this.#options.index
  }

  get state(): MachineState {
    return this.#state
  }

  get api(): KubeApi {
    return this.#client
  }

  openNetwork(): Promise<PodNetwork> {
    return this.#options.networks.openMachine(this.index)
  }

  onChange(listener: (state: MachineState) => void): void {
    this.#listeners.push(listener)
  }

  async become(state: MachineState): Promise<void> {
    if (state === this.#state) return
    const { networks, index } = this.#options
    this.#state = state
    if (state === 'running') {
      await networks.rejoin(index)
      this.#client.connect()
      if (this.#options.hasStandIn) await this.register()
    } else {
      // Cut the network before killing the processes, so that peers see no connection close, as in a real power loss.
      this.#client.disconnect()
      await networks.cutOff(index)
      if (state === 'off') await networks.kill(index)
    }
    for (const listener of this.#listeners) listener(state)
  }

  /** Registers the Node as ready, as a kubelet does at startup. */
  async register(): Promise<void> {
    const labels = { 'topology.kubernetes.io/zone': this.zone }
    await registerNode(this.#client, { name: this.name, address: this.address, labels })
    await this.renewLease()
  }

  async renewLease(): Promise<void> {
    await renewLease(this.#client, this.name, this.#options.leaseSeconds)
  }

  close(): void {
    this.#client.close()
  }
}

/** Registers the control plane's Node. No pod runs on it, but kube-proxy needs a Node. */
export async function registerControlPlaneNode(api: KubeApi): Promise<void> {
  const labels = { 'node-role.kubernetes.io/control-plane': '' }
  const taints = [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }]
  await registerNode(api, { name: podRouterNodeName, address: podRouterAddress, labels, taints })
}

/** Renews the machines' leases until the signal aborts. A running machine that is marked as lost reports itself ready again. */
export function renewMachineLeases(
  api: KubeApi,
  machines: readonly TestMachine[],
  leaseSeconds: number,
  signal: AbortSignal,
): void {
  const renew = (): void => {
    settle(renewLease(api, podRouterNodeName, leaseSeconds))
    for (const machine of machines) if (machine.state === 'running') settle(machine.renewLease())
  }
  const timer = setInterval(renew, (leaseSeconds * 1000) / 4)
  signal.addEventListener('abort', () => clearInterval(timer))
  const onNode = (type: string, node: NodeObject): void => {
    const { name } = node.metadata
    if (type !== 'MODIFIED' || isReady(node)) return
    if (name === podRouterNodeName) settle(registerControlPlaneNode(api))
    const machine = machines.find((one) => one.name === name)
    if (machine?.state === 'running') settle(machine.register())
  }
  void api.watch<NodeObject>(nodes, onNode, signal)
}

/** Ignores API errors, because the next round retries. Any other error is a bug and is rethrown. */
function settle(work: Promise<unknown>): void {
  work.catch((error: unknown) => {
    if (!(error instanceof ApiError)) throw error
  })
}

const isReady = (node: NodeObject): boolean =>
  node.status?.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false

interface NodeFacts {
  readonly name: string
  readonly address: string
  readonly labels: Readonly<Record<string, string>>
  readonly taints?: readonly object[]
}

async function registerNode(api: KubeApi, facts: NodeFacts): Promise<void> {
  const { name, address, taints = [] } = facts
  const room = { cpu: '16', memory: '64Gi', pods: '110', 'ephemeral-storage': '100Gi' }
  const labels = {
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': 'linux',
    'kubernetes.io/arch': process.arch === 'x64' ? 'amd64' : process.arch,
    ...facts.labels,
  }
  const status = {
    capacity: room,
    allocatable: room,
    conditions: conditions(),
    addresses: [
      { type: 'InternalIP', address },
      { type: 'Hostname', address: name },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: 10_250 } },
  }
  try {
    const metadata = { name, labels }
    await api.create(nodes, { kind: 'Node', apiVersion: 'v1', metadata, spec: { taints }, status })
  } catch (error) {
    if (!(error instanceof ApiError) || error.reason !== 'AlreadyExists') throw error
    await api.patch(`${nodes}/${name}/status`, { status })
  }
}

function conditions(): object[] {
  const now = new Date().toISOString().replace(/\.\d+/, '')
  const times = { lastHeartbeatTime: now, lastTransitionTime: now }
  const pressures = ['MemoryPressure', 'DiskPressure', 'PIDPressure'].map((type) => ({
    type,
    status: 'False',
    reason: 'KubeletHasEnough',
    ...times,
  }))
  return [...pressures, { type: 'Ready', status: 'True', reason: 'KubeletReady', ...times }]
}

async function renewLease(api: KubeApi, name: string, leaseSeconds: number): Promise<void> {
  const renewTime = new Date().toISOString().replace('Z', '000Z')
  const spec = { holderIdentity: name, leaseDurationSeconds: leaseSeconds, renewTime }
  try {
    await api.patch(`${leases}/${name}`, { spec })
  } catch (error) {
    if (!(error instanceof ApiError) || error.status !== 404) throw error
    await api.create(leases, { kind: 'Lease', apiVersion: 'coordination.k8s.io/v1', metadata: { name }, spec })
  }
}
