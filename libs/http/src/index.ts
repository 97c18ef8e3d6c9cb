export type { DirectRequest, DirectResponse, DirectService } from './http2/direct-service.ts';
export { addHttp2 } from './http2/http2-edge.ts';
export { findTokenRefusal } from './http2/http2-server.ts';
export { ProblemFilter } from './problems/problem-filter.ts';
export { replyProblem } from './problems/problem-reply.ts';
export { describeModules, Endpoint, Resource } from './openapi/controller-api.ts';
export {
  toHoldfastError,
  type MayRead,
  type Problem,
  PROBLEM_CONTENT_TYPE,
  toProblem,
  retryAfterSeconds,
} from './problems/problem.ts';
export { missingValue } from './routes/missing-value.ts';
export { provideGlobally } from './routes/provide-globally.ts';
export { applyRouteOptions, extendRouteConfig, getRouteConfig, RouteOptions } from './routes/route-config.ts';
export { readParameters, SchemaPipe } from './routes/schema-pipe.ts';
export { type RouteInput, RouteInputs } from './routes/route-inputs.ts';
export { unknownParameter } from './routes/unknown-parameter.ts';
export {
  awaitEarlierResponses,
  type ConnectionLimits,
  limitConnections,
} from './server/connection-limits.ts';
export { lastResponse } from './server/edge-response.ts';
export { FairShares } from './server/fair-shares.ts';
export { headerName } from './server/header-name.ts';
export {
  addEdgeHook,
  HTTP_REQUEST_MS_MAX,
  httpEdgeOptions,
  isHost,
  refuseUnknownRoutes,
} from './server/http-edge.ts';
export { type AnsweredRequest, HTTP_METRICS, HttpRequests } from './server/http-requests.ts';
export { requestIds } from './server/request-id.ts';
export { sendBeforeClose } from './server/send-before-close.ts';
export { listenWidely } from './server/wide-listen.ts';
export { parseStrictJson, strictJsonSteps } from './routes/strict-json.ts';
