export type { DirectRequest, DirectResponse, DirectService } from './http2/direct-service.ts';
export { addHttp2 } from './http2/http2-edge.ts';
export { findTokenRefusal } from './http2/http2-server.ts';
export {
  HTTP2_CONNECTION_STREAMS_MAX,
  HTTP2_READER_MS_MAX,
  HTTP2_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_BYTES_MAX,
  HTTP2_UNAUTHENTICATED_CONNECTION_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_CONNECTIONS_MAX,
  HTTP2_UNAUTHENTICATED_STREAM_MS_MAX,
  HTTP2_UNAUTHENTICATED_STREAMS_MAX,
  HTTP2_UNAUTHENTICATED_STREAMS_PER_TURN_MAX,
} from './http2/limits.ts';
export { ProblemFilter } from './problems/problem-filter.ts';
export { replyProblem } from './problems/problem-reply.ts';
export { describeModules, Endpoint, Resource } from './openapi/controller-api.ts';
export {
  ExtendedError,
  toHoldfastError,
  type MayRead,
  type Problem,
  PROBLEM_CONTENT_TYPE,
  problemFields,
  toProblem,
  retryAfterSeconds,
} from './problems/problem.ts';
export { provideGlobally } from './routes/provide-globally.ts';
export { applyRouteOptions, extendRouteConfig, getRouteConfig, RouteOptions } from './routes/route-config.ts';
export { readParameters, SchemaPipe, validate } from './routes/schema-pipe.ts';
export { type RouteInput, RouteInputs } from './routes/route-inputs.ts';
export { unknownParameter } from './routes/unknown-parameter.ts';
export {
  AUTHENTICATED_CONNECTIONS_MAX,
  awaitEarlierResponses,
  type ConnectionLimits,
  limitConnections,
  UNAUTHENTICATED_CONNECTIONS_MAX,
  UNAUTHENTICATED_PIPELINED_REQUESTS_MAX,
} from './server/connection-limits.ts';
export { lastResponse } from './server/edge-response.ts';
export { FairShares } from './server/fair-shares.ts';
export { headerName } from './server/header-name.ts';
export {
  addEdgeHook,
  HTTP_HEADER_BYTES_MAX,
  HTTP_REQUEST_MS_MAX,
  httpEdgeOptions,
  isHost,
  refuseUnknownRoutes,
} from './server/http-edge.ts';
export {
  type AnsweredRequest,
  HTTP_METRICS,
  HttpRequests,
  toAnsweredRequest,
  isOpenEnded,
} from './server/http-requests.ts';
export { type InterceptedInput, interceptInput } from './server/node-internals.ts';
export { requestIds } from './server/request-id.ts';
export { sendBeforeClose } from './server/send-before-close.ts';
export { listenWidely } from './server/wide-listen.ts';
export { parseStrictJson, runToEnd, strictJsonSteps } from './routes/strict-json.ts';
export { bearerToken, digestToken, sameDigest, type TokenDigest } from './routes/bearer-token.ts';
export { entityTag, matchesEntityTag, readIfVersion, writeCondition } from './routes/entity-tag.ts';
export { cacheResponses } from './routes/cache-responses.ts';
export { requireMetricsToken } from './routes/metrics-token.ts';
export { API_PAGE_OPTIONS } from './routes/api-page.ts';
export { type ClientCertificate, type Credential, findCredential } from './https/client-certificate.ts';
export { Https, HTTPS_METRICS } from './https/https.ts';
export { HTTPS_HANDSHAKE_MS_MAX } from './https/https-edge.ts';
export { checkHttps, findClientCaProblem, httpsSettings } from './https/https-settings.ts';
export { STREAM_FIELDS } from './server/stream-fields.ts';
