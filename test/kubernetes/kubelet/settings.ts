// How the kubelet and containerd of a test machine are set up: as they come, but for what would reach into the real machine, what a
// test can't wait for, and what nobody uses.

import path from 'node:path'
import { pauseImage } from './install.ts'

export interface MachineFiles {
  /** The machine's disk. */
  readonly directory: string
  /** Sockets. */
  readonly sockets: string
}

export const containerdSocket = (files: MachineFiles): string => path.join(files.sockets, 'containerd.sock')

export const unusedPlugins: readonly string[] = [
  'io.containerd.internal.v1.opt',
  'io.containerd.snapshotter.v1.aufs',
  'io.containerd.snapshotter.v1.btrfs',
  'io.containerd.snapshotter.v1.devmapper',
  'io.containerd.snapshotter.v1.zfs',
  'io.containerd.tracing.processor.v1.otlp',
]

/** TOML. */
export function containerdConfig(files: MachineFiles): string {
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

/** JSON, for \`10-pods.conflist\`. */
export function networkConfig(): string {
  return JSON.stringify({ cniVersion: '0.4.0', name: 'pods', plugins: [{ type: podNetworkPlugin }] })
}

export interface ClusterNames {
  readonly server: string
  readonly domain: string
}

export const healthPort = 10_248
/** How long a sign of life is good for. Four times as often there is one. Kubernetes' own is 40. */
const leaseSeconds = 8
/** The longest pause before a container that ended is started again. Kubernetes' own is five minutes. */
const restartPauseSeconds = 5
/** How soon a changed ConfigMap is seen in mounted files at the latest. Kubernetes' own is a minute and a half. */
const syncSeconds = 10

/** JSON, which is YAML. */
export function kubeletConfig(files: MachineFiles, names: ClusterNames): string {
  return JSON.stringify({
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: `unix://${containerdSocket(files)}`,
    volumePluginDir: path.join(files.directory, 'volume-plugins'),
    // The hub sends what is for the machine's address to that of its network.
    address: '0.0.0.0',
    healthzBindAddress: '0.0.0.0',
    healthzPort: healthPort,
    nodeLeaseDurationSeconds: leaseSeconds,
    clusterDNS: [names.server],
    clusterDomain: names.domain,
    resolvConf: '',
    // Its network is the test world's alone.
    authentication: { anonymous: { enabled: true }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    featureGates: { KubeletCrashLoopBackOffMax: true },
    crashLoopBackOff: { maxContainerRestartPeriod: `${restartPauseSeconds}s` },
    syncFrequency: `${syncSeconds}s`,
    // Memory, disk and processors are those of the real machine, which has other work too.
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
