/**
 * Readiness probes, metrics and the operators' page, on your own HTTP server.
 *
 * @module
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
