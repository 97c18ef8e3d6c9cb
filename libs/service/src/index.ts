export {
  type ClusterView,
  type NodeTarget,
  type NodeView,
  type RangeView,
  viewCluster,
} from './cluster-view.ts';
export {
  AUTHENTICATED_CONNECTIONS_MAX,
  awaitEarlierResponses,
  type ConnectionLimits,
  limitConnections,
  UNAUTHENTICATED_CONNECTIONS_MAX,
  UNAUTHENTICATED_PIPELINED_REQUESTS_MAX,
} from './connection-limits.ts';
export { FairShares } from './fair-shares.ts';
export { lastResponse } from './edge-response.ts';
export {
  addEdgeHook,
  HTTP_HEADER_BYTES_MAX,
  HTTP_REQUEST_MS_MAX,
  httpEdgeOptions,
  isHost,
  refuseUnknownRoutes,
} from './http-edge.ts';
export { type AnsweredRequest, HTTP_METRICS, HttpRequests } from './http-requests.ts';
export type { DirectRequest, DirectResponse, DirectService } from './http2/direct-service.ts';
export { addHttp2 } from './http2/http2-edge.ts';
export { tokenRefusalOf } from './http2/http2-server.ts';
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
export { headerName } from './header-name.ts';
export { returnFreePagesAbove } from './free-pages.ts';
export { releaseMemoryWhenIdle } from './idle-memory.ts';
export { logSettings } from './log-settings.ts';
export { missingValue } from './missing-value.ts';
export { nearestName } from './nearest-name.ts';
export { TLS_METRICS, TlsFiles } from './tls-files.ts';
export { type RouteInput, RouteInputs } from './route-inputs.ts';
export { unknownParameter } from './unknown-parameter.ts';
export { unknownVariables } from './unknown-variables.ts';
export { type KeyHeat, keyHeatSchema, type NodeActivity, nodeActivitySchema } from './node-activity.ts';
export { type NodeReport, nodeReportSchema } from './node-report.ts';
export { openText, sealText } from './sealed-text.ts';
export { sendBeforeClose } from './send-before-close.ts';
export {
  holdfastErrorOf,
  type MayRead,
  type Problem,
  PROBLEM_CONTENT_TYPE,
  problemOf,
  retryAfterSeconds,
} from './problem.ts';
export { ProblemFilter } from './problem-filter.ts';
export { replyProblem } from './problem-reply.ts';
export { requestIds } from './request-id.ts';
export { runApp } from './run-app.ts';
export { type Fatal, type Running, SUPERVISED_VARIABLE } from './run-process.ts';
export {
  addressSetting,
  clusterIdSetting,
  listSetting,
  millisecondsSetting,
  numberedSetting,
  portSetting,
  readSettings,
  SettingsError,
  sizeSetting,
  variableOf,
} from './settings.ts';
export { isWholeTls, nodeTokenSetting, tlsOf, tlsSettings, WHOLE_TLS } from './transport-settings.ts';
export { listenWidely } from './wide-listen.ts';
