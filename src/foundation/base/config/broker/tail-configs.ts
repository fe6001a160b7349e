// The configs of tails, which stream a topic's records over HTTP as server-sent events.

import { intConfig, listConfig } from '../definition.ts'

const isOrigin = (text: string): boolean => /^https?:\/\/[^*]+$/.test(text) && URL.parse(text)?.origin === text

export const tailConfigs = {
  'chronik.tails.max': intConfig({
    default: 4_000,
    min: 0,
    documentation:
      'The maximum number of open tails on this node. The memory budget and the limit on open files may allow fewer.',
  }),
  'chronik.tails.per.principal.max': intConfig({
    default: 2_000,
    min: 0,
    documentation:
      "The maximum number of one principal's open tails on this node. Unauthenticated callers share one principal.",
  }),
  'http.tail.origins': listConfig({
    default: [],
    documentation: 'The origins of other sites whose pages may open tails, such as https://app.example.com.',
    refuse: (origins) =>
      origins.every(isOrigin)
        ? undefined
        : 'give each origin in full, without a path or a wildcard, such as https://app.example.com',
  }),
}
