// The table of CLI commands. Only the invoked command is loaded. A command module exports `command()`, which returns a
// commander Command with its options, arguments and an async action. An action throws `Failure` for errors that the
// user can fix, and returns when it is done.

import type { Command } from 'commander'

export interface CommandEntry {
  readonly name: string
  readonly summary: string
  readonly load: () => Promise<{ command(): Command }>
}

export const commands: readonly CommandEntry[] = [
  { name: 'start', summary: 'run a node', load: () => import('./commands/start.ts') },
  { name: 'dev', summary: 'run a local development cluster', load: () => import('./commands/dev.ts') },
  { name: 'topic', summary: 'manage topics', load: () => import('./commands/topic.ts') },
  { name: 'group', summary: 'manage consumer, share and streams groups', load: () => import('./commands/group.ts') },
  {
    name: 'transaction',
    summary: 'list, describe and abort transactions',
    load: () => import('./commands/transaction.ts'),
  },
  { name: 'schema', summary: 'manage the schemas of the schema registry', load: () => import('./commands/schema.ts') },
  { name: 'acl', summary: 'manage ACLs', load: () => import('./commands/acl.ts') },
  { name: 'user', summary: 'manage SASL users, and revoke any user', load: () => import('./commands/user.ts') },
  { name: 'webhook', summary: 'manage the secrets of signed webhooks', load: () => import('./commands/webhook.ts') },
  { name: 'quota', summary: 'manage client quotas', load: () => import('./commands/quota.ts') },
  { name: 'apply', summary: 'make the cluster match a YAML file', load: () => import('./commands/apply.ts') },
  { name: 'export', summary: 'print the cluster as a file for apply', load: () => import('./commands/export.ts') },
  { name: 'produce', summary: 'send records to a topic', load: () => import('./commands/produce.ts') },
  { name: 'consume', summary: 'print the records of a topic', load: () => import('./commands/consume.ts') },
  { name: 'queue', summary: 'inspect and control job queues', load: () => import('./commands/queue.ts') },
  { name: 'get', summary: 'print the latest record of a key', load: () => import('./commands/get.ts') },
  { name: 'schedule', summary: 'list and cancel scheduled records', load: () => import('./commands/schedule.ts') },
  { name: 'sql', summary: 'query topics with SQL', load: () => import('./commands/sql.ts') },
  { name: 'search', summary: 'find the records that contain some words', load: () => import('./commands/search.ts') },
  {
    name: 'cluster',
    summary: 'show status, balance, drain and remove nodes, finalize upgrades',
    load: () => import('./commands/cluster.ts'),
  },
  { name: 'top', summary: 'show the busiest topics and clients', load: () => import('./commands/top.ts') },
  { name: 'tier', summary: 'check or claim the bucket of tiered storage', load: () => import('./commands/tier.ts') },
  { name: 'backup', summary: 'back up a cluster to an object store', load: () => import('./commands/backup.ts') },
  { name: 'restore', summary: 'restore a cluster from a backup', load: () => import('./commands/restore.ts') },
  {
    name: 'link',
    summary: 'copy a Kafka or Chronik cluster with all offsets',
    load: () => import('./commands/link.ts'),
  },
  { name: 'push', summary: 'send the records of topics to HTTP endpoints', load: () => import('./commands/push.ts') },
  { name: 'iceberg', summary: 'keep topics as Apache Iceberg tables', load: () => import('./commands/iceberg.ts') },
  {
    name: 'secure',
    summary: 'create TLS certificates for nodes and clients',
    load: () => import('./commands/secure.ts'),
  },
  { name: 'login', summary: 'log in through an identity provider', load: () => import('./commands/login.ts') },
  { name: 'logout', summary: 'end that login', load: () => import('./commands/logout.ts') },
  { name: 'whoami', summary: 'show your principal and groups', load: () => import('./commands/whoami.ts') },
  { name: 'profile', summary: 'list named clusters', load: () => import('./commands/profile.ts') },
  {
    name: 'completion',
    summary: 'print shell completion for bash, zsh or fish',
    load: async () => {
      const { command } = await import('./commands/completion.ts')
      return { command: () => command(commands) }
    },
  },
  {
    name: 'chaos',
    summary: 'inject faults and verify that nothing is lost',
    load: () => import('./commands/chaos.ts'),
  },
  { name: 'bench', summary: 'measure throughput and latency', load: () => import('./commands/bench.ts') },
  { name: 'dump', summary: "print the contents of a node's data files", load: () => import('./commands/dump.ts') },
  { name: 'version', summary: 'print the version', load: () => import('./commands/version.ts') },
]

/** The headings of `chronik --help`, with their commands. A command that is not listed comes last. */
export const COMMANDS_BY_TASK: Readonly<Record<string, readonly string[]>> = {
  'Run and monitor a cluster:': ['start', 'dev', 'cluster', 'top'],
  'Write and read records:': ['produce', 'consume', 'get', 'search', 'sql', 'schedule', 'queue'],
  'Manage topics, groups and schemas:': ['topic', 'group', 'transaction', 'schema', 'apply', 'export'],
  'Control access:': ['secure', 'user', 'acl', 'webhook', 'quota'],
  'Back up and copy data:': ['backup', 'restore', 'link', 'tier', 'iceberg', 'push'],
  'Connect to a cluster:': ['profile', 'login', 'logout', 'whoami'],
  'Test and inspect:': ['bench', 'chaos', 'dump'],
}
