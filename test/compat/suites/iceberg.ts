// Topics as Iceberg tables, written by Confluent's serializers and read by PyIceberg, DuckDB, Spark, Polars, Daft and ClickHouse.
// Spark takes most of the time: leave it out with `--only '^(?!.*Spark)'`.

import { Engines } from '../iceberg/engines.ts'
import { externalCatalogTests } from '../iceberg/external-catalog.ts'
import { guideTests } from '../iceberg/guide.ts'
import { loginTests } from '../iceberg/logins.ts'
import { valueTests } from '../iceberg/values.ts'
import type { Suite } from '../suite.ts'

export const icebergSuite: Suite = {
  name: 'iceberg',
  needs: ['s3-server'],
  tests(context) {
    if (context.server.kind !== 'chronik') return []
    const engines = new Engines(context)
    return [
      ...guideTests(context),
      ...valueTests(context, engines, 'directory'),
      ...valueTests(context, engines, 'S3'),
      ...loginTests(context, engines),
      ...externalCatalogTests(context, engines),
    ].map((test) => ({ ...test, timeoutMs: 1_200_000 }))
  },
}
