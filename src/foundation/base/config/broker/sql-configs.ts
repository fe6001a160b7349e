// The broker configs of SQL over HTTP. All are fixed at startup, so that only a node's operator decides what may run on
// its machine.

import { booleanConfig, intConfig, longConfig } from '../definition.ts'

const MIB = 1024 * 1024

export const sqlConfigs = {
  'chronik.sql.enable': booleanConfig({
    default: false,
    documentation:
      "Whether the node runs queries for the HTTP API and the console. DuckDB then runs as the node's operating " +
      'system user. `chronik dev` turns it on.',
  }),
  'chronik.sql.queries.max': intConfig({
    default: 2,
    min: 1,
    max: 64,
    documentation: 'The maximum number of concurrent queries on this node.',
  }),
  'chronik.sql.queries.per.principal.max': intConfig({
    default: 1,
    min: 1,
    max: 64,
    documentation:
      'The maximum number of concurrent queries of one principal on this node. Unauthenticated callers share one ' +
      'principal.',
  }),
  'chronik.sql.timeout.ms': intConfig({
    default: 30_000,
    min: 1000,
    max: 3_600_000,
    documentation: 'The time after which a query is killed.',
  }),
  'chronik.sql.memory.bytes': longConfig({
    default: 256 * MIB,
    min: 32 * MIB,
    max: 1024 * 1024 * MIB,
    documentation:
      "DuckDB's memory limit for one query's joins, groups and sorts. A query that needs more fails; it never spills " +
      'to disk.',
  }),
  'chronik.sql.process.overhead.bytes': longConfig({
    default: 512 * MIB,
    min: 384 * MIB,
    max: 1024 * 1024 * MIB,
    documentation:
      "The memory that a query's process may use beyond chronik.sql.memory.bytes. A query that exceeds the sum is " +
      'killed, and a query is refused if the machine or container has less than the sum available.',
  }),
  'chronik.sql.threads': intConfig({
    default: 1,
    min: 1,
    max: 64,
    documentation:
      'The number of DuckDB threads of one query. Records are decoded by one thread regardless, ' +
      'so more threads speed up only large sorts and joins, and cost CPU time during a scan.',
  }),
  'chronik.sql.result.rows.max': intConfig({
    default: 10_000,
    min: 1,
    max: 1_000_000,
    documentation: 'The maximum number of rows in a result.',
  }),
  'chronik.sql.result.bytes.max': intConfig({
    default: 16 * MIB,
    min: 1024,
    max: 64 * MIB,
    documentation:
      "The maximum size of a result's rows as JSON, which the node holds in memory. A query with a larger result " +
      'fails.',
  }),
}
