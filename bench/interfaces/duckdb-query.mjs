// The peer of `chronik sql`: runs the query in its argument with DuckDB, and prints JSON lines. It is JavaScript, so that it starts
// as fast as it can.

import { DuckDBInstance } from '@duckdb/node-api'

const instance = await DuckDBInstance.create(':memory:', { autoinstall_known_extensions: 'false' })
const connection = await instance.connect()
const result = await connection.runAndReadAll(process.argv[2])
for (const row of result.getRowObjectsJson()) console.log(JSON.stringify(row))
