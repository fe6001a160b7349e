// What readers type into the search, each with the start of the path that must come first. `npm run site -- --check` tries them.

export const EVERYDAY_QUERIES: readonly (readonly [query: string, expected: string])[] = [
  ['install', 'getting-started/install.html'],
  ['restore', 'operations/restore.html'],
  ['backup', 'operations/backup.html'],
  ['upgrade', 'operations/upgrade.html'],
  ['secure', 'operations/security.html'],
  ['TLS', 'operations/tls.html'],
  ['docker compose', 'getting-started/compose.html'],
  ['helm', 'operations/kubernetes.html'],
  ['kuberentes', 'operations/kubernetes.html'],
  ['how do I add a node', 'operations/scaling.html'],
  ['iceberg', 'guides/iceberg.html'],
  ['transactions', 'guides/transactions.html'],
  ['retention.ms', 'reference/configuration.html#row.retention.ms'],
  ['min.insync.replicas', 'reference/configuration.html#row.min.insync.replicas'],
  ['chronik_peer_up', 'reference/metrics.html#row.chronik_peer_up'],
  ['ChronikDiskFull', 'operations/alerts.html#chronikdiskfull'],
  ['the cluster secrets differ', 'operations/troubleshooting.html#row.'],
  ['error: 127.0.0.1:9092 is in use by another program', 'operations/troubleshooting.html#row.'],
  ['see "Late writes" in docs/guides/link.md', 'guides/link.html#late-writes'],
  ['architecture', 'ARCHITECTURE.html'],
]
