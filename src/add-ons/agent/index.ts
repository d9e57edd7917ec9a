/**
 * The client of `networkdb/gateway`, for browsers and Node. It has no dependencies.
 *
 * @module
 */

import type { Agent, AgentOptions } from './agent.ts';
import { startAgent } from './agent.ts';
import { ambientPorts } from './ports.ts';

export type { Agent, AgentError, AgentEvent, AgentOptions, AgentStatus } from './agent.ts';
export type { AgentSocket, AgentSocketClass } from './ports.ts';

/**
 * Connects to a gateway, and reconnects to another whenever the connection is lost.
 *
 * @throws AgentError `ERR_ARGUMENT_INVALID` if no gateway URL is allowed; TypeError without a `WebSocket`
 */
export function connectAgent<State = unknown>(options: AgentOptions<State>): Agent<State> {
  return startAgent(options, ambientPorts(options.WebSocket));
}
