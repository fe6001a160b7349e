// The kubelet and containerd configs of a test machine. They keep the defaults, except to isolate the host, shorten long waits and
// disable unused features.

import path from 'node:path'
import { pauseImage } from './install.ts'

export interface KubeletMachinePaths {
  /** The machine's disk. */
  readonly directory: string
  /** The directory for Unix sockets. */
  readonly sockets: string
}

export const containerdSocket = (files: KubeletMachinePaths): string => path.join(files.sockets, 'containerd.sock')

export const unusedPlugins: readonly string[] = [
  'io.containerd.internal.v1.opt',
  'io.containerd.snapshotter.v1.aufs',
  'io.containerd.snapshotter.v1.btrfs',
  'io.containerd.snapshotter.v1.devmapper',
  'io.containerd.snapshotter.v1.zfs',
  'io.containerd.tracing.processor.v1.otlp',
]

/** Returns containerd's config as TOML. */
export function containerdConfig(files: KubeletMachinePaths): string {
  const engine = 'plugins."io.containerd.grpc.v1.cri"'
  return `version = 2
root = "/var/lib/containerd"
state = "/run/containerd"
disabled_plugins = ${JSON.stringify(unusedPlugins)}
[grpc]
address = "${containerdSocket(files)}"
[${engine}]
sandbox_image = "${pauseImage}"
# Whoever runs the tests need not be allowed to protect processes from the kernel's search for memory.
restrict_oom_score_adj = true
disable_apparmor = true
netns_mounts_under_state_dir = true
[${engine}.cni]
bin_dir = "${path.join(files.directory, 'network-plugins')}"
conf_dir = "${path.join(files.directory, 'networks')}"
`
}

export const podNetworkPlugin = 'chronik-pod-network'

/** Returns the CNI config for `10-pods.conflist`, as JSON. */
export function networkConfig(): string {
  return JSON.stringify({ cniVersion: '0.4.0', name: 'pods', plugins: [{ type: podNetworkPlugin }] })
}

export interface ClusterDnsConfig {
  readonly server: string
  readonly domain: string
}

export const healthPort = 10_248
/** The node lease duration; the kubelet renews it four times per period. Kubernetes' default is 40. */
const leaseSeconds = 8
/** The maximum crash loop backoff. Kubernetes' default is five minutes. */
const restartPauseSeconds = 5
/** The maximum delay until a ConfigMap change appears in mounted files. Kubernetes' default is 90 seconds. */
const syncSeconds = 10

/** Returns the kubelet's config as JSON, which is valid YAML. */
export function kubeletConfig(files: KubeletMachinePaths, names: ClusterDnsConfig): string {
  return JSON.stringify({
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${containerdSocket(files)}`,
    volumePluginDir: path.join(files.directory, 'volume-plugins'),
    // Listen on all addresses, because forwarded traffic arrives at the network namespace's address rather than the machine's.
    address: '0.0.0.0',
    healthzBindAddress: '0.0.0.0',
    healthzPort: healthPort,
    nodeLeaseDurationSeconds: leaseSeconds,
    clusterDNS: [names.server],
    clusterDomain: names.domain,
    resolvConf: '',
    // No authentication is needed, because only the test sandbox can reach this network.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    featureGates: { KubeletCrashLoopBackOffMax: true },
    crashLoopBackOff: { maxContainerRestartPeriod: `${restartPauseSeconds}s` },
    syncFrequency: `${syncSeconds}s`,
    // Disable resource enforcement and eviction, because memory, disk and CPUs are shared with the host's other work.
    cgroupDriver: 'cgroupfs',
    cgroupsPerQOS: false,
    enforceNodeAllocatable: [],
    evictionHard: {
      'memory.available': '0%',
      'nodefs.available': '0%',
      'nodefs.inodesFree': '0%',
      'imagefs.available': '0%',
    },
    imageGCHighThresholdPercent: 100,
    localStorageCapacityIsolation: false,
    failSwapOn: false,
    makeIPTablesUtilChains: false,
    registryPullQPS: 0,
    eventRecordQPS: 0,
    kubeAPIQPS: 100,
    kubeAPIBurst: 200,
  })
}
