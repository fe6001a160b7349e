// What browsers need of the tail's route: CORS for the listed origins, and a response that EventSource survives. It gives
// up for good on any status but 200, so it gets a passing refusal as a short stream, after which it reconnects.

import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { API_PATH } from '../api-path.ts'
import type { ApiErrorCode } from '../errors.ts'
import { EVENT_STREAM_TYPE, problemText, retryField } from './events.ts'

const TAIL_PATH = new RegExp(`^${API_PATH}/topics/[^/]+/events$`)
const RETRY_SECONDS = { byDefault: 1, max: 60 }
const PREFLIGHT_SECONDS = 600

export const isTailRequest = ({ method, path }: HttpRequest): boolean =>
  (method === 'GET' || method === 'HEAD' || method === 'OPTIONS') && TAIL_PATH.test(path)

/** `answer` responds as to any other request, and must not throw. `origins` are those of `http.tail.origins`. */
export async function answerTailRequest(
  request: HttpRequest,
  origins: readonly string[],
  answer: (request: HttpRequest) => Promise<HttpResponse>,
): Promise<HttpResponse> {
  const { origin, 'sec-fetch-site': _, ...others } = request.headers
  if (origin === undefined || !origins.includes(origin)) return forEventSource(request, await answer(request))
  const cors = { 'access-control-allow-origin': origin, 'access-control-allow-credentials': 'true', vary: 'origin' }
  if (request.method === 'OPTIONS') {
    // A browser sends GET without permission for the method, so none is given, and none for the Content-Type of a POST.
    const allowed = {
      'access-control-allow-headers': 'authorization, last-event-id, cache-control',
      'access-control-max-age': String(PREFLIGHT_SECONDS),
    }
    return { status: 200, contentType: 'text/plain', body: '', headers: { ...cors, ...allowed } }
  }
  // Without these two headers, the guard still checks the address and the host name.
  const response = forEventSource(request, await answer({ ...request, headers: others }))
  return { ...response, headers: { ...response.headers, ...cors } }
}

function forEventSource({ headers }: HttpRequest, response: HttpResponse): HttpResponse {
  const retryAfter = response.headers?.['retry-after']
  const mayPass = response.status >= 500 || retryAfter !== undefined
  if (!mayPass || headers['accept']?.includes(EVENT_STREAM_TYPE) !== true) return response
  const { error } = JSON.parse(response.body as string) as { error: { code: ApiErrorCode; message: string } }
  const seconds = Math.min(Number(retryAfter ?? RETRY_SECONDS.byDefault), RETRY_SECONDS.max)
  // Some clients forget their last id when they get an event without one. A header has no line breaks.
  const body = retryField(seconds * 1000) + problemText(error, headers['last-event-id'])
  return { status: 200, contentType: EVENT_STREAM_TYPE, body }
}
