// Operations on the reports of `chronik chaos`, the fault injection test, that are stored on this node.

import * as z from 'zod/mini'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { withDescription, namedSchema, integerField } from '../fields.ts'
import type { Operation } from '../operation.ts'

export const chaosOperations = {
  chaosReports: {
    method: 'GET',
    path: '/chaos',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Chaos reports',
    summary: 'Lists the reports of `chronik chaos`, newest first',
    details: '`chronik chaos --report` writes them to `chaos.reports.dir`.',
    answer: z.strictObject({
      directory: withDescription('Null if `chaos.reports.dir` is not set.', z.nullable(z.string())),
      reports: z.array(
        namedSchema(
          'ChaosSummary',
          z.strictObject({
            id: z.string(),
            scenario: z.string(),
            startedMs: withDescription('Milliseconds since 1970.', z.number()),
            durationMs: z.number(),
            verdict: z.strictObject({
              ok: z.boolean(),
              outcome: z.enum(['passed', 'failed', 'inconclusive']),
              headline: z.string(),
            }),
            anomalies: integerField(),
            acknowledged: withDescription('The number of acknowledged records.', integerField()),
          }),
        ),
      ),
    }),
  },
  chaosReport: {
    method: 'GET',
    path: '/chaos/{id}',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Chaos reports',
    summary: 'Returns the `report.json` of a run',
    text: 'application/json',
    errors: ['NOT_FOUND'],
  },
  chaosPage: {
    method: 'GET',
    path: '/chaos/{id}/html',
    quota: 'request',
    needs: { request: AclOperation.describe },
    subject: 'Chaos reports',
    summary: 'Returns the `report.html` of a run',
    text: 'text/html; charset=utf-8',
    headers: {
      // The report uses inline styles, runs no scripts, and is sandboxed from everything else, including this API.
      'content-security-policy':
        "default-src 'none'; style-src 'unsafe-inline'; img-src data:; frame-ancestors 'self'; sandbox",
    },
    errors: ['NOT_FOUND'],
  },
} as const satisfies Readonly<Record<string, Operation>>
