/*
 * `networkdb/diagnostics`: a page, JSON and metrics of the cluster, on your own HTTP server.
 */

export type {
  DiagnosticsHandler,
  DiagnosticsOptions,
  DiagnosticsRequest,
  DiagnosticsResponse,
} from './diagnostics.ts';
export { diagnostics } from './diagnostics.ts';
export type { Metric, MetricSample } from './metric.ts';
export { metrics } from './metrics.ts';
export type { ClusterReport } from './report.ts';
