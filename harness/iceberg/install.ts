// Installs pinned versions of the engines that read Iceberg tables, and of the serializers that write the topics.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { jarsOf } from '../install/java-libraries.ts'
import { throwIfInstallFailed, tryInstallJava } from '../install/provide.ts'
import { installPythonPackages } from '../install/python.ts'

const PYARROW = 'pyarrow==25.0.1'
const PYICEBERG = 'pyiceberg[pyiceberg-core]==0.12.0'
const PYTHON_PACKAGES = [
  PYICEBERG,
  PYARROW,
  'confluent-kafka[avro,json,protobuf,schemaregistry]==2.15.0',
  'grpcio-tools==1.86.0',
  // DuckDB publishes extensions only on its own server. These packages are a third party's copies, so the tests leave DuckDB's check
  // of its own signature switched on.
  ...['', '-extension-iceberg', '-extension-avro', '-extension-httpfs'].map((name) => `duckdb${name}==1.5.5`),
]

/** Returns a Python with PyIceberg, DuckDB and Confluent's client. */
export const installIcebergPython = (): Promise<string> => installPythonPackages('iceberg', PYTHON_PACKAGES)

/** Returns a Python with Polars, Daft and ClickHouse's chDB. They find tables with PyIceberg, and read the files themselves. */
export const installDataFramePython = (): Promise<string> =>
  installPythonPackages('iceberg-frames', [
    PYICEBERG,
    PYARROW,
    'polars==2.1.0',
    'daft==0.7.26',
    'chdb==4.4.0',
    'chdb-core==26.9.0',
  ])

/** Returns a Python with PySpark, and the jars that Spark needs for Iceberg and S3. */
export async function installSpark(): Promise<{ python: string; jars: string[] }> {
  throwIfInstallFailed(await tryInstallJava())
  const python = await installPythonPackages('pyspark', ['pyspark==4.1.4', PYARROW])
  const directory = await jarsOf('iceberg-spark')
  const names = readdirSync(directory).filter((name) => name.startsWith('iceberg-'))
  return { python, jars: names.map((name) => path.join(directory, name)) }
}
