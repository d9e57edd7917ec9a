import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';

import { projectWith } from '../support/repo/project.ts';
import { slow } from '../support/slow.ts';

/*
 * Runs the express-rate-limit example against fakes that follow the documentation of both packages.
 */

const EXPRESS = `
const http = require('node:http');
module.exports = () => {
  const handlers = [];
  return {
    use: (handler) => handlers.push(handler),
    get: (_path, handler) => handlers.push(handler),
    listen: (...args) => http.createServer(async (request, response) => {
      response.send = (body) => response.end(body);
      let at = 0;
      const next = () => handlers[at++](request, response, next);
      next();
    }).listen(...args),
  };
};`;

/** Assumes one client and a window that never ends. */
const RATE_LIMIT = `
exports.rateLimit = ({ windowMs, limit }) => {
  if (!(windowMs > 0)) throw new Error('no window');
  let hits = 0;
  return async (request, response, next) => {
    const most = await limit(request, response);
    response.setHeader('RateLimit-Limit', most);
    hits += 1;
    if (hits <= most) return next();
    response.statusCode = 429;
    response.end();
  };
};`;

interface Replica {
  readonly child: ChildProcess;
  readonly seed: string;
  readonly url: string;
  passed: number;
}

/** Sends one request. @returns the replica's limit */
async function ask(replica: Replica): Promise<number> {
  const response = await fetch(replica.url);
  await response.text();
  if (response.status === 200) replica.passed += 1;
  else assert.equal(response.status, 429);
  return Number(response.headers.get('ratelimit-limit'));
}

slow('replicas split a rate limit, and their shares grow when one is killed', async (t) => {
  const folder = projectWith(t, 'express-rate-limit', {
    'node_modules/express/index.js': EXPRESS,
    'node_modules/express-rate-limit/index.js': RATE_LIMIT,
  });
  const start = async (...seeds: string[]): Promise<Replica> => {
    const child = spawn(process.execPath, ['main.mjs', ...seeds], { cwd: folder, timeout: 60_000 });
    t.after(() => child.kill('SIGKILL'));
    child.stderr.pipe(process.stderr);
    let said = '';
    for await (const text of child.stdout) {
      said += String(text);
      const [, port, url = ''] = /ready (\d+), serving (\S+)\n/.exec(said) ?? [];
      if (port !== undefined) return { child, seed: `127.0.0.1:${port}`, url, passed: 0 };
    }
    throw new Error(`the example exited after printing ${said}`);
  };
  const first = await start();
  const replicas = [first, await start(first.seed), await start(first.seed)];
  for (const replica of replicas) {
    while ((await ask(replica)) !== 34);
    for (let i = 0; i < 34; i += 1) await ask(replica);
  }
  assert.deepEqual(
    replicas.map(({ passed }) => passed),
    [34, 34, 34],
  );
  replicas.pop()?.child.kill('SIGKILL');
  for (const replica of replicas) while ((await ask(replica)) !== 50);
});
