import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { startDocker } from '../sandbox/docker.ts';
import { run } from '../sandbox/programs.ts';
import type { Stage } from '../stage.ts';
import { changesOn, newKey } from './changes.ts';
import { imagesIn, projectIn } from './image.ts';
import { Logs } from './logs.ts';

/** Runs the example's Compose file as it is. The test stands in for the proxy in front of it. */
export async function compose(stage: Stage): Promise<void> {
  const cwd = projectIn(stage.shared);
  const dockerCompose = (...args: string[]) => run(['docker-compose', ...args], { cwd });
  const setKeys = (...keys: string[]) =>
    writeFileSync(join(cwd, '.env'), `CLUSTER_KEYS=${keys.join()}\n`);
  let upstreams: readonly string[] = [];
  const up = async (...args: string[]): Promise<void> => {
    await dockerCompose('up', '--wait', '--no-build', ...args);
    upstreams = (await replicas()).map(({ address }) => address);
  };
  /** Starts three new containers beside the old ones, and then stops those. */
  const replaceInOrder = async (): Promise<void> => {
    const old = (await replicas()).map(({ id }) => id);
    await up('--no-recreate', '--scale', 'shop=6');
    await run(['docker', 'stop', ...old]);
    await run(['docker', 'rm', ...old]);
    await up();
  };
  const logs = new Logs('/var/lib/docker/containers');
  const change = changesOn({ logs, upstreams: () => upstreams, replicas }, stage);
  const [first, second] = [newKey(), newKey()];

  await stage.step('Docker starts, and Compose asks for the key', async () => {
    await startDocker();
    await run(['docker', 'load', '-i', imagesIn(stage.shared)]);
    setKeys();
    await assert.rejects(up(), /put the key into \.env/);
    setKeys(first);
  });
  await change('the first start', 'outage', up);
  await stage.step('bad input', () => assertSafeAnswers(upstreams[0]!));
  await change('a deploy of all containers at once', 'outage', () => up('--force-recreate'));
  await change('a deploy beside the old containers', 'orderly', replaceInOrder);
  if (stage.isShort) return;
  for (const count of [8, 1, 3])
    await change(`scaling to ${count}`, 'orderly', () => up('--scale', `shop=${count}`));
  await change('down and up', 'outage', () => dockerCompose('down').then(() => up()));
  await change('two containers removed by force', 'crash', async () => {
    const [survivor, ...victims] = await replicas();
    await run(['docker', 'rm', '--force', ...victims.map(({ id }) => id)]);
    const answer = await fetch(`http://${survivor!.address}/alone`, { method: 'PUT', body: 'on' });
    assert.equal(answer.status, 503, 'one replica of three has confirmed a setting');
    await up();
  });
  await change('a change of key', 'orderly', async () => {
    for (const keys of [[first, second], [second, first], [second]]) {
      setKeys(...keys);
      await replaceInOrder();
    }
  });
}

async function assertSafeAnswers(address: string): Promise<void> {
  const put = (name: string, body: string) =>
    fetch(`http://${address}/${name}`, { method: 'PUT', body });
  const { headers } = await put('note', '<html><script>1</script>');
  assert.match(headers.get('content-type') ?? '', /^text\/plain/);
  assert.equal(headers.get('x-content-type-options'), 'nosniff');
  assert.equal((await put('a'.repeat(2_000), 'x')).status, 400);
  assert.equal((await put('large', 'x'.repeat(5_000_000))).status, 413);
}

async function replicas(): Promise<{ id: string; address: string; exec: string[] }[]> {
  const ids = (await run(['docker', 'ps', '--quiet'])).trim().split('\n');
  const format = '--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}';
  const hosts = (await run(['docker', 'inspect', format, ...ids])).split('\n');
  return ids.map((id, at) => ({ id, address: `${hosts[at]}:3000`, exec: ['docker', 'exec', id] }));
}
