/**
 * Serves tables to browsers and devices over WebSockets. For an HTTP gateway, see `proxy()` in `networkdb/registry`.
 *
 * @module
 */

export type { AgentInfo, Agents } from './agents.ts';
export type { DrainOptions, GatewayOptions, GatewayStats } from './gateway.ts';
export { Gateway } from './gateway.ts';
export type { AgentGrant } from './grants.ts';
export type { AgentRecording, AgentStore } from './recorder.ts';
export type { ServeAgentsOptions } from './serve.ts';
export { serveAgents } from './serve.ts';
export type { TableView } from './views.ts';
