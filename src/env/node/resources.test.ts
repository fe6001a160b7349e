// Tests reading cgroup limits, as set by containers and systemd.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { cgroupLimits } from './resources.ts'

const limits = (own: string, files: Readonly<Record<string, string>>) =>
  cgroupLimits((path) => (path === '/proc/self/cgroup' ? own : (files[path.replace('/sys/fs/cgroup/', '')] ?? '')))

test('the lowest limit among a cgroup and its ancestors applies', () => {
  const files = {
    'a/b/cpu.max': 'max 100000\n',
    'a/cpu.max': '50000 100000\n',
    'a/b/memory.max': '7\n',
    'memory.max': '9\n',
  }
  assert.deepEqual(limits('0::/a/b\n', files), { cores: 0.5, memoryBytes: 7 })
})

test('a container with cgroup v1 sees its limits at the root', () => {
  const files = { 'cpu,cpuacct/cpu.cfs_quota_us': '300000\n', 'cpu,cpuacct/cpu.cfs_period_us': '100000\n' }
  assert.deepEqual(limits('5:memory:/x\n4:cpu,cpuacct:/x\n', files), { cores: 3, memoryBytes: Infinity })
})
