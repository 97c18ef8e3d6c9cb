export { type ClusterView, type NodeTarget, type NodeView, viewCluster } from './status/cluster-view.ts';
export { type Fault, findFaults, findGatewayFaults, type GatewayReport } from './status/find-faults.ts';
export { returnFreePagesAbove } from './memory/free-pages.ts';
export { releaseMemoryAfterStart, releaseMemoryWhenIdle } from './memory/idle-memory.ts';
export type { Rotation } from './memory/idle-schedule.ts';
export { type LogSettings, logSettings } from './settings/log-settings.ts';
export { type CertificateExpiry, CertificateFiles } from './settings/certificate-files.ts';
export {
  expiresSoon,
  findCertificationPath,
  findValidityProblem,
  parseCertificates,
  toTrustAnchors,
} from './settings/certificates.ts';
export {
  type InsecureSettings,
  insecureSettings,
  requireInProduction,
} from './settings/insecure-settings.ts';
export { addReloadable } from './settings/reload.ts';
export { SettingsFiles, type SettingsOf } from './settings/settings-files.ts';
export { TLS_METRICS, TlsFiles } from './settings/tls-files.ts';
export { unknownVariables } from './settings/unknown-variables.ts';
export {
  type KeyHeat,
  keyHeatSchema,
  type NodeActivity,
  nodeActivitySchema,
} from './status/node-activity.ts';
export { type NodeReport, nodeReportSchema } from './status/node-report.ts';
export { openText, sealText } from './status/sealed-text.ts';
export { runApp } from './run-app.ts';
export { type Fatal, type Running, SUPERVISED_VARIABLE } from './run-process.ts';
export {
  addressSetting,
  clusterIdSetting,
  type Environment,
  jsonSetting,
  listSetting,
  millisecondsSetting,
  numberedSetting,
  portSetting,
  readSettings,
  SettingsError,
  sizeSetting,
  variableName,
} from './settings/settings.ts';
export {
  certificatesSetting,
  isWholeTls,
  nodeTokenSetting,
  pemSetting,
  readTls,
  tlsSettings,
  WHOLE_TLS,
} from './settings/transport-settings.ts';
export { metricsSettings, MetricsTokens } from './settings/metrics-settings.ts';
