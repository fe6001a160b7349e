// Provisions volumes for claims like a real provisioner, after the scheduler has chosen a machine for the first pod.

import { mkdirSync, rmSync } from 'node:fs'
import path from 'node:path'
import type { PersistentVolume, VolumeClaim } from './objects.ts'
import { ApiError, type KubeApi, type Machine } from './plane.ts'

/** Storage classes: `local` (the default) is lost with its machine, and `attached` can be mounted on any machine. */
const classes = ['local', 'attached'] as const
const provisionerOf = (className: string): string => `volumes.test/${className}`
const volumesPath = '/api/v1/persistentvolumes'

export async function createStorageClasses(api: KubeApi): Promise<void> {
  for (const name of classes) {
    const isDefault = String(name === 'local')
    const annotations = { 'storageclass.kubernetes.io/is-default-class': isDefault }
    await api.create('/apis/storage.k8s.io/v1/storageclasses', {
      kind: 'StorageClass',
      apiVersion: 'storage.k8s.io/v1',
      metadata: { name, annotations },
      provisioner: provisionerOf(name),
      volumeBindingMode: 'WaitForFirstConsumer',
      reclaimPolicy: 'Delete',
    })
  }
}

export interface ProvisionerOptions {
  readonly api: KubeApi
  readonly machines: readonly Machine[]
  /** The directory that holds the `attached` volumes. */
  readonly directory: string
}

/** Provisions a volume for each PersistentVolumeClaim until the signal aborts. */
export function provisionVolumes(options: ProvisionerOptions, signal: AbortSignal): void {
  const { api } = options
  const asked = new Set<string>()
  const onClaim = (type: string, claim: VolumeClaim): void => {
    const { uid, annotations } = claim.metadata
    const machine = annotations?.['volume.kubernetes.io/selected-node']
    const className = classes.find((name) => name === claim.spec.storageClassName)
    if (type === 'DELETED' || machine === undefined || className === undefined) return
    if (claim.spec.volumeName !== undefined || asked.has(uid)) return
    asked.add(uid)
    settle(createVolume(options, claim, className, machine))
  }
  const onVolume = (type: string, volume: PersistentVolume): void => {
    const isOurs = classes.some((name) => name === volume.spec.storageClassName)
    if (type !== 'DELETED' && isOurs && volume.status?.phase === 'Released') settle(reclaim(api, volume))
  }
  void api.watch('/api/v1/persistentvolumeclaims', onClaim, signal)
  void api.watch(volumesPath, onVolume, signal)
}

async function createVolume(
  { api, machines, directory }: ProvisionerOptions,
  claim: VolumeClaim,
  className: (typeof classes)[number],
  machineName: string,
): Promise<void> {
  const { name: claimName, namespace, uid } = claim.metadata
  const machine = machines.find(({ name }) => name === machineName)
  if (machine === undefined) throw new Error(`${claimName} shall be on ${machineName}, which is no machine`)
  const name = `pvc-${uid}`
  const isLocal = className === 'local'
  const place = path.join(isLocal ? machine.directory : directory, 'volumes', name)
  mkdirSync(place, { recursive: true })
  const label = isLocal
    ? { key: 'kubernetes.io/hostname', operator: 'In', values: [machineName] }
    : { key: 'kubernetes.io/os', operator: 'In', values: ['linux'] }
  await api.create(volumesPath, {
    kind: 'PersistentVolume',
    apiVersion: 'v1',
    metadata: { name, annotations: { 'pv.kubernetes.io/provisioned-by': provisionerOf(className) } },
    spec: {
      capacity: claim.spec.resources?.requests,
      accessModes: claim.spec.accessModes,
      persistentVolumeReclaimPolicy: 'Delete',
      storageClassName: className,
      claimRef: { apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name: claimName, uid },
      local: { path: place },
      nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [label] }] } },
    },
  })
}

async function reclaim(api: KubeApi, volume: PersistentVolume): Promise<void> {
  const { local, persistentVolumeReclaimPolicy } = volume.spec
  if (persistentVolumeReclaimPolicy !== 'Delete' || local === undefined) return
  rmSync(local.path, { recursive: true, force: true })
  await api.remove(`${volumesPath}/${volume.metadata.name}`)
}

/** Ignores the errors for a volume that already exists (409) or is already deleted (404). */
function settle(work: Promise<void>): void {
  work.catch((error: unknown) => {
    if (!(error instanceof ApiError) || (error.status !== 404 && error.status !== 409)) throw error
  })
}
