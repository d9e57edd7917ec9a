import assert from 'node:assert/strict';

import { trace } from '@opentelemetry/api';
import { NodeTracerProvider } from '@opentelemetry/sdk-trace-node';
import { json, NetworkDB } from 'networkdb';
import { instrument } from 'networkdb/opentelemetry';

new NodeTracerProvider().register();
const options = { bindAddress: '127.0.0.1', bindPort: 0 };
await using a = await NetworkDB.create(options);
await using b = await NetworkDB.create(options);
await b.join([`127.0.0.1:${a.localMember.port}`]);
const [here, there] = [await a.joinNetwork('app'), await b.joinNetwork('app')];
for (const db of [a, b]) instrument(db);

const traceId = () => trace.getActiveSpan().spanContext().traceId;
there.service('traced', json()).serve(traceId);
await there.flush();
await trace.getTracer('test').startActiveSpan('request', async () => {
  assert.equal(await here.service('traced', json()).callAny(), traceId());
});
