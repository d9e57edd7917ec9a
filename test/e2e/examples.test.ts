import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { TestContext } from 'node:test';

import { listen } from '../../src/add-ons/http/index.ts';
import { registry } from '../../src/add-ons/registry/index.ts';
import { joinCluster, json } from '../../src/index.ts';
import { FROM_SOURCE } from '../../testkit/entry-points.ts';
import { stopBesideClients, WITH_WEBSOCKETS } from '../support/lingering-clients.ts';
import { slow } from '../support/slow.ts';
import { NEEDS_UNIX } from '../support/systems.ts';

/*
 * Runs the programs in examples/ as separate processes with loopback sockets.
 */

/** Ends a stuck example before the runner ends this process, which would leave the example running. */
const STUCK_MS = 280_000;
const CLUSTER_KEYS = randomBytes(32).toString('hex');

interface Start {
  /** Below `examples/`, without its extension. */
  readonly file: string;
  readonly env?: Readonly<Record<string, string>>;
}

/** A running example and its output so far. */
class Program {
  readonly child: ChildProcess;
  readonly #closed: Promise<unknown[]>;
  #said = '';

  /** @param example - its folder, if the program is the `main.ts` in it */
  constructor(t: TestContext, example: string | Start, ...args: string[]) {
    const { file, env } = typeof example === 'string' ? { file: `${example}/main` } : example;
    const path = `examples/${file}.ts`;
    const stdio = ['ignore', 'pipe', 'pipe'] as const;
    const child = spawn(process.execPath, [FROM_SOURCE, path, ...args], {
      stdio: [...stdio],
      env: { ...process.env, CLUSTER_KEYS, ...WITH_WEBSOCKETS, ...env },
      timeout: STUCK_MS,
    });
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => (this.#said += text));
    }
    this.child = child;
    this.#closed = once(child, 'close');
    t.after(() => child.kill('SIGKILL'));
  }

  /** Waits until the output matches, and returns the first match. */
  async hears(pattern: RegExp): Promise<RegExpExecArray> {
    for (;;) {
      const match = pattern.exec(this.#said);
      if (match !== null) return match;
      const isOver = this.child.exitCode !== null || this.child.signalCode !== null;
      assert.ok(!isOver, `exited without printing ${String(pattern)}:\n${this.#said}`);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  stop(): Promise<{ code: unknown; said: string }> {
    this.child.kill('SIGTERM');
    return this.ended();
  }

  /** Waits for the process to exit. */
  async ended(): Promise<{ code: unknown; said: string }> {
    const [code] = await this.#closed;
    return { code, said: this.#said };
  }
}

slow('on SIGTERM a service leaves its cluster and exits', NEEDS_UNIX, async (t) => {
  const stays = new Program(t, 'graceful-shutdown', '--name', 'stays');
  const [, port] = await stays.hears(/ready (\d+)/);
  const goes = new Program(t, 'graceful-shutdown', '--name', 'goes', '--join', `127.0.0.1:${port}`);
  const [, url = ''] = await goes.hears(/ready \d+, serving (\S+)/);
  // Leaves a connection open, as a load balancer does.
  assert.equal(await (await fetch(url)).text(), 'goes\n');
  await stays.hears(/join goes/);
  const { code, said } = await stopBesideClients(url, () => goes.stop());
  assert.equal(code, 0, said);
  assert.match(said, /stopping on SIGTERM\n(.*\n)*stopped\n$/);
  await stays.hears(/leave goes/);
  stays.child.kill('SIGTERM');
  const last = await stays.ended();
  assert.equal(last.code, 0, last.said);
  assert.doesNotMatch(last.said, /fail/);
});

// Restarts without a leave take longer, so networkdb/cluster/rolling-restart.test.ts covers them.
slow('members that restart one by one lose nothing', async (t) => {
  const { code, said } = await new Program(t, 'rolling-restart').ended();
  assert.equal(code, 0, said);
  assert.equal(said.match(/in sync after \d+ ms/g)?.length, 5, said);
});

slow(
  "a fleet's routes outlast their writer, and its machines a deploy, but not their host",
  async (t) => {
    const { code, said } = await new Program(t, 'fleet').ended();
    assert.equal(code, 0, said);
    assert.match(said, /^the admin .*\na deploy .*\nm3 has gone .* \[ 'm1', 'm2' \]\n$/);
  },
);

slow(
  'a controller that is killed at each write to its secret store locks nobody out',
  async (t) => {
    const { code, said } = await new Program(t, 'key-rotation').ended();
    assert.equal(code, 0, said);
    assert.equal(said.match(/^the controller was killed .* admits a new member$/gm)?.length, 4);
    assert.equal(said.match(/^the store has 1 key, and 3 members use it alone$/gm)?.length, 4);
  },
);

slow(
  'a gateway fails no request when a replica is killed or frozen, and stops',
  NEEDS_UNIX,
  async (t) => {
    const replicas = [new Program(t, 'graceful-shutdown', '--name', 'r0')];
    const [, port] = await replicas[0]!.hears(/ready (\d+)/);
    const seed = `127.0.0.1:${port}`;
    for (const name of ['r1', 'r2']) {
      replicas.push(new Program(t, 'graceful-shutdown', '--name', name, '--join', seed));
      await replicas.at(-1)!.hears(/ready/);
    }
    const gateway = new Program(t, 'gateway', seed);
    const [, at] = await gateway.hears(/serving .*port: (\d+)/);
    const answers: string[] = [];
    const ask = async (): Promise<void> => {
      const response = await fetch(`http://127.0.0.1:${at}/`);
      answers.push(`${response.status} ${(await response.text()).trim()}`);
    };
    while (new Set(answers).size < 3) await ask();
    replicas[1]!.child.kill('SIGKILL');
    for (let i = 0; i < 50; i += 1) await Promise.all([ask(), ask(), ask(), ask(), ask(), ask()]);
    assert.deepEqual([...new Set(answers)].sort(), ['200 r0', '200 r1', '200 r2']);
    assert.ok(!answers.slice(-100).includes('200 r1'));
    replicas[2]!.child.kill('SIGSTOP');
    await Promise.all([ask(), ask(), ask(), ask()]);
    assert.deepEqual([...new Set(answers.slice(-4))], ['200 r0']);
    const { code, said } = await stopBesideClients(`http://127.0.0.1:${at}`, () => gateway.stop());
    assert.equal(code, 0, said);
  },
);

slow("the gateway tells a replica the client's real address", NEEDS_UNIX, async (t) => {
  const options = { bindAddress: '127.0.0.1', bindPort: 0, encryption: { keys: [CLUSTER_KEYS] } };
  const { db, network } = await joinCluster('prod', options);
  t.after(() => db.close());
  const replica = createServer(({ headers }, response) => response.end(headers['x-forwarded-for']));
  const { url, close } = await listen(db, replica);
  t.after(close);
  registry(network, 'web', json()).register({ url });
  const gateway = new Program(t, 'gateway', `127.0.0.1:${db.localMember.port}`);
  const [, port] = await gateway.hears(/serving .*port: (\d+)/);
  const headers = { 'x-forwarded-for': '192.0.2.1' };
  assert.equal(await (await fetch(`http://127.0.0.1:${port}`, { headers })).text(), '127.0.0.1');
});

slow(
  'a feature flag outlives the command that set it, and the death of all services',
  async (t) => {
    const { code, said } = await new Program(t, 'feature-flags').ended();
    assert.equal(code, 0, said);
    assert.match(said, /all services restarted: the flag is still there\n$/);
  },
);

slow('the command in the feature flag service applies its file of flags', async (t) => {
  const service = new Program(t, { file: 'feature-flags/service' });
  const [, port = ''] = await service.hears(/^ready (\d+)$/m);
  const source = readFileSync('examples/feature-flags/service.ts', 'utf8');
  const [, command = ''] = /npx networkdb (.*)/.exec(source) ?? [];
  const words = command.replace('PORT', port).replace('flags.json', 'examples/feature-flags/$&');
  const cli = new Program(t, { file: '../src/tools/cli/networkdb' }, ...words.split(' '));
  const { code, said } = await cli.ended();
  assert.equal(code, 0, said);
  await service.hears(/dark-mode is true\n[^]*new-checkout is false/);
});

slow('the feature flag service is not ready before it has the flags', NEEDS_UNIX, async (t) => {
  const file = 'feature-flags/service';
  const holder = new Program(t, { file });
  const [, port] = await holder.hears(/^ready (\d+)$/m);
  const seed = `127.0.0.1:${port}`;
  const admin = await new Program(t, { file }, '--set', 'dark-mode', '--join', seed).ended();
  assert.equal(admin.code, 0, admin.said);
  await holder.hears(/dark-mode is true/);

  holder.child.kill('SIGSTOP');
  const env = { NETWORKDB_SEEDS: seed };
  const late = new Program(t, { file, env });
  const [first] = await late.hears(/^ready \d+$|still joining/m);
  assert.equal(first, 'still joining');
  holder.child.kill('SIGCONT');
  await late.hears(/^ready \d+\n[^]*dark-mode is true/m);
});

slow(
  "a tenant's policies outlast a move, a mistake and a deploy, but not its removal",
  async (t) => {
    const { code, said } = await new Program(t, 'tenants').ended();
    assert.equal(code, 0, said);
    assert.match(
      said,
      /^acme has moved.* deny\na backup .* deny\na deploy .* deny\na new tenant .* allow\n$/,
    );
  },
);
