import assert from 'node:assert/strict';

import { context, propagation, trace } from '@opentelemetry/api';
import { UndiciInstrumentation } from '@opentelemetry/instrumentation-undici';

import { registerTracing } from '../tracing.mjs';
import { IDS, serviceOf } from './services.mjs';

/* Each try belongs to the trace of its own caller, also beside other callers. */

registerTracing();

function inTraces(call) {
  const tracer = trace.getTracer('calls');
  const traced = (span) => call(span.spanContext().traceId).finally(() => span.end());
  return Promise.all(IDS.map((id) => tracer.startActiveSpan(id, traced)));
}

/** Makes the global `fetch` send `traceparent`. @returns a function that undoes that */
function instrument() {
  if (!('Bun' in globalThis || 'Deno' in globalThis)) {
    const instrumentation = new UndiciInstrumentation();
    return () => instrumentation.disable();
  }
  const original = globalThis.fetch;
  globalThis.fetch = (url, init) => {
    const headers = {};
    propagation.inject(context.active(), headers);
    return original(url, { ...init, headers });
  };
  return () => (globalThis.fetch = original);
}

export function checkTraces(check) {
  for (const [name, kind, init] of [
    ['a repeat', 'unavailable', {}],
    ['a hedge', 'hangs', { hedgeMs: 50 }],
  ]) {
    check(`${name} carries the trace of its caller`, async () => {
      const [orders, bad, good] = await serviceOf(kind, 'echoes');
      const undo = instrument();
      await inTraces(async (id) => (await orders.fetch(`/${id}`, init)).text()).finally(undo);
      await bad.untilAsked();
      for (const { url, headers } of [...(await bad.requests()), ...(await good.requests())])
        assert.equal(headers.traceparent?.split('-')[1], url.slice(1));
    });
  }
  check('run() keeps the trace through a wait for an instance, and through a repeat', async () => {
    const [empty] = await serviceOf();
    const [full] = await serviceOf('echoes', 'echoes');
    const activeId = () => trace.getActiveSpan()?.spanContext().traceId;
    const waiting = inTraces(async (id) => assert.equal(await empty.run(activeId), id));
    empty.register({});
    await waiting;
    await inTraces(async (id) => {
      const seen = [];
      await full.run(async () => assert.equal(seen.push(activeId()), 2), { retryIf: () => true });
      assert.deepEqual(seen, [id, id]);
    });
  });
}
