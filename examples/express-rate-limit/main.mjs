import express from 'express';
import { rateLimit } from 'express-rate-limit';
import { NetworkDB } from 'networkdb';

/** Replicas share a limit of 100 requests a minute. Each allows an equal share, which follows the replica count. */

const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, profile: 'local' });
await db.join(process.argv.slice(2));
const api = await db.joinNetwork('api');

const app = express();
app.use(
  rateLimit({
    windowMs: 60_000,
    limit: () => Math.ceil(100 / api.peers().length),
    standardHeaders: 'draft-6',
    legacyHeaders: false,
  }),
);
app.get('/', (_request, response) => {
  response.send('ok');
});
const server = app.listen(0, '127.0.0.1', () => {
  console.log(`ready ${db.localMember.port}, serving http://127.0.0.1:${server.address().port}`);
});
