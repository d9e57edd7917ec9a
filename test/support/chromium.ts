import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Readable, Writable } from 'node:stream';
import type { TestContext } from 'node:test';

/** Calls a method of the DevTools protocol. */
export type Call = <Result>(method: string, params?: object) => Promise<Result>;

const FLAGS = [
  '--headless',
  // Chromium does not start as root with its sandbox.
  ...(process.getuid?.() === 0 ? ['--no-sandbox'] : []),
  '--disable-gpu',
  '--disable-dev-shm-usage',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  '--disable-quic',
  '--no-first-run',
  '--hide-scrollbars',
  '--no-proxy-server',
  '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1',
  '--remote-debugging-pipe',
  '--window-size=1200,860',
];

/** Opens a page in a headless Chromium that ends with the test. @param wrapper - a command that starts it */
export async function openPage(
  t: TestContext,
  url: string,
  wrapper: readonly string[] = [],
): Promise<Call> {
  const profile = mkdtempSync(join(tmpdir(), 'networkdb-chromium-'));
  const [program, ...args] = [...wrapper, 'chromium'];
  const browser = spawn(program, [...args, ...FLAGS, `--user-data-dir=${profile}`, 'about:blank'], {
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
