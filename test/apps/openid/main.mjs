import { once } from 'node:events';

import express from 'express';
import { joinCluster } from 'networkdb';

/* A replica whose users log in with OpenID Connect. The test copies the manual's recipe into `recipe.mjs`. */

const { env } = process;
const port = Number(env.GOSSIP_PORT);
const { network } = await joinCluster('shop', {
  bindAddress: env.GOSSIP_HOST,
  bindPorts: { from: port, to: port + 7 },
});
const app = express();
const server = app.listen(0, env.HOST);
await once(server, 'listening');
const settings = {
  issuerBaseURL: env.ISSUER,
  baseURL: `http://${env.HOST}:${server.address().port}`,
  clientID: 'shop',
  clientSecret: 'the secret of the client',
  secret: 'the secret of the cookies',
  authRequired: false,
  authorizationParams: { response_type: 'code' },
};

Object.assign(globalThis, { app, network, settings });
await import('./recipe.mjs');
app.get('/', (request, response) => response.json(request.oidc.user?.sub ?? null));
console.log(`listening on ${settings.baseURL}`);
