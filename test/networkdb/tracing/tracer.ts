import type { TracingChannelSubscribers } from 'node:diagnostics_channel';
import { tracingChannel } from 'node:diagnostics_channel';
import type { TestContext } from 'node:test';

import type { TraceEvents } from '../../../src/index.ts';

/** Subscribes as a tracer would, until the test ends. */
export function listen<Name extends keyof TraceEvents>(
  t: TestContext,
  name: Name,
  subscribers: Partial<TracingChannelSubscribers<TraceEvents[Name]>>,
): void {
  const channel = tracingChannel(`networkdb:${name}`);
  channel.subscribe(subscribers as never);
  t.after(() => channel.unsubscribe(subscribers as never));
}

/** Adds `sent` to each call and message, and keeps the headers of the running handler or listener in `received`. */
export function carryHeaders(t: TestContext): Record<'sent' | 'received', Record<string, string>> {
  const tracer = { sent: {}, received: {} };
  for (const name of ['call', 'publish'] as const)
    listen(t, name, { start: ({ headers }) => Object.assign(headers, tracer.sent) });
  for (const name of ['handle', 'deliver'] as const)
    listen(t, name, {
      start: ({ headers }) => (tracer.received = headers),
      end: () => (tracer.received = {}),
    });
  return tracer;
}
