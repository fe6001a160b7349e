// Keeps the logs of a release's containers after their pods are deleted, and records their start times, which Kubernetes reports only
// to the second.

import { existsSync, linkSync, mkdirSync, statSync } from 'node:fs'
import path from 'node:path'
import type { KubeObject } from '../plane/objects.ts'
import type { KubeTestCluster } from '../plane/plane.ts'

export interface Pod extends KubeObject {
  readonly spec: { readonly nodeName?: string }
  readonly status: {
    readonly podIP?: string
    readonly conditions?: readonly { readonly type: string; readonly status: string }[]
    readonly containerStatuses?: readonly { readonly name: string; readonly restartCount: number }[]
  }
}

export interface ContainerRun {
  readonly pod: string
  readonly podUid: string
  readonly startedMs: number
  /** The log file, in the kubelet's format: time, stream and text on each line. */
  readonly file: string
}

export class ContainerLogs {
  readonly #plane: KubeTestCluster
  readonly #runs = new Map<string, ContainerRun>()
  readonly #directory: string

  /** `labelSelector` chooses the pods. */
  constructor(plane: KubeTestCluster, pods: string, labelSelector: string, signal: AbortSignal) {
    this.#plane = plane
    this.#directory = path.join(plane.directory, 'containers')
    mkdirSync(this.#directory, { recursive: true })
    const onPod = (_type: string, pod: Pod): void => this.#keep(pod)
    void plane.api.watch<Pod>(pods, onPod, signal, { labelSelector })
  }

  /** All container runs so far, ordered by start time. */
  get runs(): ContainerRun[] {
    return [...this.#runs.values()].toSorted((a, b) => a.startedMs - b.startedMs)
  }

  #keep({ metadata, spec, status }: Pod): void {
    const machine = this.#plane.machines.find(({ name }) => name === spec.nodeName)
    if (machine === undefined) return
    const { name: pod, namespace, uid } = metadata
    for (const { name, restartCount } of status.containerStatuses ?? []) {
      const place = ['log/pods', `${namespace}_${pod}_${uid}`, name, `${restartCount}.log`]
      const there = path.join(machine.directory, ...place)
      const file = path.join(this.#directory, `${pod}-${uid.slice(0, 8)}-${restartCount}.log`)
      if (this.#runs.has(file) || !existsSync(there)) continue
      linkSync(there, file) // a hard link survives the kubelet's deletion of the log
      this.#runs.set(file, { pod, podUid: uid, startedMs: statSync(file).birthtimeMs, file })
    }
  }
}
