import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import type { TestContext } from 'node:test';
import { test } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

/*
 * Drives `npm run demo:agents` in headless Chromium through the DevTools protocol, and saves a
 * screenshot as .test-dist/agents-demo.png. It needs `chromium`, so .ci/run starts it, not `npm test`:
 *
 *   npm run compile && node .test-dist/test/examples/demo/agents-in-chromium.js
 */

type Call = <Result>(method: string, params?: object) => Promise<Result>;

const FLAGS = [
  '--headless',
  '--no-sandbox', // CI runs as root.
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--disable-background-networking',
  '--no-proxy-server',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  '--remote-debugging-pipe',
  '--window-size=1200,860',
];

async function openPage(t: TestContext, url: string): Promise<Call> {
  const profile = mkdtempSync(join(tmpdir(), 'networkdb-chromium-'));
  const browser = spawn('chromium', [...FLAGS, `--user-data-dir=${profile}`, 'about:blank'], {
    stdio: ['ignore', 'ignore', 'pipe', 'pipe', 'pipe'],
  });
  // Chromium's child processes inherit stderr, so 'close' also waits until they stop using the profile.
  browser.stderr?.resume();
  const exited = once(browser, 'close');
  t.after(async () => {
    browser.kill();
    await exited;
    rmSync(profile, { recursive: true, force: true, maxRetries: 10 });
  });
  const replies = new EventEmitter();
  let rest = '';
  (browser.stdio[4] as Readable).setEncoding('utf8').on('data', (chunk: string) => {
    const messages = (rest + chunk).split('\0');
    rest = messages.pop()!;
    for (const text of messages) {
      const reply = JSON.parse(text) as { id?: number };
      replies.emit(String(reply.id), reply);
    }
  });
  let id = 0;
  let session = {};
  const call: Call = async <Result>(method: string, params = {}) => {
    id += 1;
    (browser.stdio[3] as Writable).write(`${JSON.stringify({ id, method, params, ...session })}\0`);
    const signal = AbortSignal.timeout(120_000);
    const [reply] = (await once(replies, String(id), { signal })) as [
      { result: Result; error?: object },
    ];
    assert.equal(reply.error, undefined);
    return reply.result;
  };
  const target = await call<object>('Target.createTarget', { url: 'about:blank' });
  session = await call<object>('Target.attachToTarget', { ...target, flatten: true });
  await call('Page.navigate', { url });
  return call;
}

void test('in Chromium, the demo moves its agents off a killed gateway', async (t) => {
  const demo = spawn(process.execPath, ['.test-dist/examples/demo/agents/main.js', '--no-open']);
  t.after(() => demo.kill());
  const [url] = /http:\S+/.exec(String(await once(demo.stdout, 'data')))!;
  const call = await openPage(t, url);
  const evaluate = async (expression: string): Promise<string> =>
    (await call<{ result: { value?: string } }>('Runtime.evaluate', { expression })).result.value ??
    '';
  const shows = async (pattern: RegExp): Promise<void> => {
    let text = '';
    for (let tries = 0; tries < 400 && !pattern.test(text); tries += 1) {
      await wait(250);
      text = (await evaluate('document.body?.innerText')).replace(/\s+/g, ' ');
    }
    assert.match(text, pattern);
  };
  await shows(/(gateway-\d [1-9]\d* agents Kill sees 200 up, 0 unknown ){3}/);
  await evaluate('document.querySelector("button").click()');
  await shows(/gateway-1 killed Restart (gateway-\d \d+ agents Kill sees 200 up, 0 unknown ){2}/);
  await shows(/Reconnecting 0 agents connected 200 reported down 0 .* \d+ ms/);
  await wait(1_000); // Let the dots finish moving.
  const { data } = await call<{ data: string }>('Page.captureScreenshot');
  writeFileSync('.test-dist/agents-demo.png', data, 'base64');
  await evaluate('document.querySelector("button").click()');
  await shows(/gateway-1 \d+ agents Kill sees 200 up, 0 unknown .* reported down 0 /);
});
