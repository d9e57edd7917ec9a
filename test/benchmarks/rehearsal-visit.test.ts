// The rehearsal's visitors meet a site with one known defect, and must report that defect and nothing else.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';

import { temporaryFolder } from '../../benchmarks/framework/output.ts';
import type { Page } from '../../benchmarks/rehearsal/browser.ts';
import { returnOnce } from '../../benchmarks/rehearsal/returning.ts';
import type { Fault } from '../../benchmarks/rehearsal/tally.ts';
import { Tally, WRONG } from '../../benchmarks/rehearsal/tally.ts';
import { Visit } from '../../benchmarks/rehearsal/visit.ts';
import { storedCookie, storedUser } from '../../benchmarks/service/stored-sessions.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

function siteWith(defect: Fault | null): RequestListener {
  let session: Page = {};
  let setting = '';
  let stream: ServerResponse;
  let afterPage: (() => void) | null = null;
  const routes: Record<string, (value: string, response: ServerResponse) => unknown> = {
    user: (_, response) => {
      const isKnown = defect !== 'lost session' && response.req.headers.cookie === storedCookie(0);
      response.end(isKnown ? storedUser(0) : '');
    },
    page: (_, response) => {
      response.end(JSON.stringify(session));
      afterPage?.();
      afterPage = null;
    },
    login: (user, response) => {
      if (defect !== 'missed login') session = { user };
      redirect(response).end();
    },
    // The answer ends only after the next page, so a visitor that waited for its end would get no further.
    form: (saved, response) => {
      const before = session;
      if (defect !== 'overtaken save') session = { ...before, saved };
      afterPage = () => {
        session = defect === 'undone change' ? before : { ...before, saved };
        response.end();
      };
      redirect(response).flushHeaders();
    },
    logout: (_, response) => {
      const before = session;
      session = {};
      if (defect?.startsWith('undone logout') === true) afterPage = () => (session = before);
      redirect(response).end();
    },
    events: (_, response) => (stream = response).flushHeaders(),
    publish: (text, response) => {
      if (defect !== 'lost message' || text.endsWith(':3')) stream.write(`data: ${text}\n\n`);
      response.end();
    },
    call: (_, response) => response.writeHead(defect === 'failed request' ? 503 : 200).end(),
    flush: (pair, response) => {
      if (defect !== 'old setting' || setting !== 'off') setting = pair.split('=')[1]!;
      response.end();
    },
    setting: (_, response) => response.end(setting),
  };
  return ({ url = '' }, response) => {
    const [, name = '', value = ''] = url.split('/');
    if (name in routes) routes[name]!(value, response);
    else response.end('{}');
  };
}

function redirect(response: ServerResponse): ServerResponse {
  return response.writeHead(302, { location: '/page' });
}

const FOLDER = temporaryFolder('networkdb-visit-');
let siteCount = 0;

async function visit(
  listener: RequestListener,
  number = 0,
  health = { isSick: false },
): Promise<Tally> {
  const socketPath = join(FOLDER, `${(siteCount += 1)}`);
  const server = createServer({ keepAliveTimeout: 0 }, listener).listen(socketPath);
  await once(server, 'listening');
  const site = {
    replicas: [Object.assign(health, { socketPath })],
    takesJobs: () => true,
    tally: new Tally('calm'),
  };
  try {
    await Promise.all([new Visit(site, number, 0).play(), returnOnce(site, 0, 1)]);
  } finally {
    server.close().closeAllConnections();
  }
  return site.tally;
}

test('a visit to a correct site gets to its end without a fault', NEEDS_UNIX, async () => {
  const { visits, faults } = await visit(siteWith(null));
  assert.deepEqual({ visits, faults }, { visits: 1, faults: [] });
});

for (const defect of [...WRONG, 'failed request'] as const) {
  slow(`a visit reports the defect "${defect}"`, NEEDS_UNIX, async () => {
    const { faults } = await visit(siteWith(defect), defect.endsWith('beside a save') ? 1 : 0);
    assert.deepEqual([...new Set(faults.map(({ kind }) => kind))], [defect]);
  });
}

test(
  'a broken connection counts, unless the rehearsal has killed the replica',
  NEEDS_UNIX,
  async () => {
    for (const isKilled of [false, true]) {
      const health = { isSick: false };
      const breakOff: RequestListener = ({ socket }) => {
        health.isSick = isKilled;
        socket.destroy();
      };
      const { visits, faults } = await visit(breakOff, 0, health);
      assert.deepEqual([visits, faults.length], [0, isKilled ? 0 : 2]);
    }
  },
);
