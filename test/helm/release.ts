// One Helm release in the namespace `shop`, on an API server without kubelets.

import assert from 'node:assert/strict'
import { waitFor } from '../../harness/wait.ts'
import { helmChartDirectory, type HelmTestHarness, type HelmVersion } from './charts.ts'

export class Release {
  readonly name: string
  readonly #charts: HelmTestHarness
  readonly #version: HelmVersion

  constructor(charts: HelmTestHarness, version: HelmVersion, name: string) {
    this.#charts = charts
    this.#version = version
    this.name = name
  }

  helm(command: 'install' | 'upgrade', values: object, from = helmChartDirectory): Promise<string> {
    const args = [command, this.name, from, '-n', 'shop', ...this.#charts.given(values)]
    return this.#charts.helmOk(args, this.#version)
  }

  async refuses(values: object, why: RegExp | ((error: Error) => boolean)): Promise<void> {
    await assert.rejects(this.helm('upgrade', values), why)
  }

  async uninstall(): Promise<void> {
    await this.#charts.helmOk(['uninstall', this.name, '-n', 'shop'], this.#version)
  }

  get(what: string, path: string): Promise<string> {
    return this.#charts.kubectl(['get', '-n', 'shop', what, '-o', `jsonpath=${path}`])
  }

  async untilPods(count: number): Promise<void> {
    await waitFor('the pods', 20_000, async () => {
      const replicas = await this.get(`statefulset/${this.name}`, '{.status.replicas}')
      return Number(replicas) === count
    })
  }

  async confirmRemoval(...pods: number[]): Promise<void> {
    const names = pods.map((pod) => `pod/${this.name}-${pod}`)
    await this.#charts.kubectl(['annotate', '-n', 'shop', ...names, 'chronik/removed=true'])
  }

  /** Reports a pod's readiness, as its kubelet would. */
  async setReady(pod: number, isReady: boolean, more: object = {}): Promise<void> {
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }], ...more }
    const patch = ['--subresource=status', '-p', JSON.stringify({ status })]
    await this.#charts.kubectl(['patch', '-n', 'shop', `pod/${this.name}-${pod}`, ...patch])
  }
}
