// Installs pinned versions of the engines that read Iceberg tables, and of the serializers that write the topics.

import { readdirSync } from 'node:fs'
import path from 'node:path'
import { cacheDirectory } from '../install/cache.ts'
import { jarsOf } from '../install/java-libraries.ts'
import { installFromConda, throwIfInstallFailed, tryInstallJava } from '../install/provide.ts'
import { installPythonPackages } from '../install/python.ts'

const PYARROW = 'pyarrow==27.0.0'
const PYICEBERG = 'pyiceberg[pyiceberg-core]==0.12.0'
const PYTHON_PACKAGES = [
  PYICEBERG,
  PYARROW,
  'confluent-kafka[avro,json,protobuf,schemaregistry]==2.16.2',
  'grpcio-tools==1.86.1',
  // DuckDB publishes extensions only on its own server. These packages are a third party's copies, so the tests leave DuckDB's check
  // of its own signature switched on.
  ...['', '-extension-iceberg', '-extension-avro', '-extension-httpfs'].map((name) => `duckdb${name}==2.0.0`),
]

/** Returns a Python with PyIceberg, DuckDB and Confluent's client. */
export const installIcebergPython = (): Promise<string> => installPythonPackages('iceberg', PYTHON_PACKAGES)

/** Returns a Python with Polars, Daft and ClickHouse's chDB. They find tables with PyIceberg, and read the files themselves. */
export const installDataFramePython = (): Promise<string> =>
  installPythonPackages('iceberg-frames', [
    PYICEBERG,
    'pyarrow==25.0.1', // the newest that Daft accepts
    'polars==2.2.0',
    'daft==0.7.26',
    'chdb==4.6.0',
    'chdb-core==26.12.0',
  ])

/**
 * Returns a Python with PySpark, the jars that Spark needs for Iceberg and S3, and a Java that runs them. Iceberg has no runtime for a
 * Spark after 4.1, whose Hadoop calls `Subject.getSubject`, which throws on Java 25.
 */
export async function installSpark(): Promise<{ python: string; jars: string[]; javaHome: string }> {
  throwIfInstallFailed(await tryInstallJava())
  const jdk = path.join(cacheDirectory, 'openjdk-21')
  throwIfInstallFailed(await installFromConda(jdk, ['openjdk=21']))
  const python = await installPythonPackages('pyspark', ['pyspark==4.1.4', PYARROW])
  const directory = await jarsOf('iceberg-spark')
  const names = readdirSync(directory).filter((name) => name.startsWith('iceberg-'))
  return { python, jars: names.map((name) => path.join(directory, name)), javaHome: path.join(jdk, 'lib/jvm') }
}
