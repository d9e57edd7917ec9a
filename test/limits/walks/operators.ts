import assert from 'node:assert/strict';

import {
  entryLine,
  FIRST_LINE,
  LAST_LINE,
} from '../../../src/networkdb/node/backups/export-format.ts';
import { toHex } from '../../../src/codec/index.ts';
import type { MemberQueries } from '../../../src/cluster/index.ts';
import type { AnswerLine } from '../../../src/memberlist/index.ts';
import { startCommand } from '../../support/command.ts';
import type { Member, Scene, Walks } from '../scene.ts';
import { keys, MIB } from '../scene.ts';
import { phantoms, strangerIn } from '../stranger.ts';

/** Members answer queries from another host only if the cluster has a key. */
const KEY = new Uint8Array(32).fill(0x11);
const OPERATOR = '10.8.0.1';
const encryption = { keys: [KEY] };

/** Runs `networkdb`, and notes what it tells the operator. @returns its exit code */
async function command(
  scene: Scene,
  seeds: readonly string[],
  args: readonly string[],
  input = '',
): Promise<number> {
  const options = { input, host: OPERATOR, piped: `hex:${toHex(KEY)}` };
  const { ended, output, told } = startCommand(
    scene.world,
    [...args, '--seed', seeds.join(), '--key-file', '-'],
    options,
  );
  const exitCode = await ended;
  for (const line of [...told, output()]) scene.tell(line);
  return exitCode;
}

async function answerTo(
  queries: MemberQueries,
  { node }: Member,
  ask: string,
): Promise<AnswerLine[]> {
  const lines: AnswerLine[] = [];
  for await (const line of queries.ask({ host: node.host, port: 7946 }, { ask })) lines.push(line);
  return lines;
}

/** The limits that operators meet. */
export const OPERATORS: Walks = {
  'keys and values': [
    {
      of: 'with the command line',
      config: { encryption, limits: { maxBytes: 1_000 } },
      told: /^networkdb: the key "new" needs \d+ more bytes/,
      reach: async (scene) => {
        const { a } = scene;
        const set = (): Promise<number> =>
          command(scene, [a.node.host], ['set', 'n', 'lasting', 'new', 'x'.repeat(100), '--text']);
        a.owned.set('large', 'x'.repeat(900));
        await a.network.flush();
        assert.equal(await set(), 1);
        const backup =
          FIRST_LINE +
          entryLine({ network: 'n', table: 'lasting', key: 'k', value: 'x'.repeat(100) }) +
          LAST_LINE;
        assert.equal(await command(scene, [a.node.host], ['import', 'backup'], backup), 1);
        return async () => {
          a.owned.delete('large');
          await a.network.flush();
          assert.equal(await set(), 0);
        };
      },
    },
  ],
  'open streams of queries': [
    {
      config: { encryption, limits: { maxInboundStreams: 1_000 } },
      told: /^streams.rejected.queries/,
      reach: async (scene) => {
        const ask = (): Promise<AnswerLine[]> =>
          answerTo(scene.b.node.db.queries, scene.a, 'events');
        await Promise.all(keys(520).map(() => scene.attempt(ask)));
        return async () => {
          await scene.world.sleep(100);
          assert.notDeepEqual(await ask(), []);
        };
      },
    },
  ],
  '`import` sends values of at most 7 MiB as JSON': [
    {
      config: { encryption, limits: { maxValueBytes: 8 * MIB } },
      told: /line 3.*the value is too large/,
      reach: async (scene) => {
        const { a } = scene;
        const restore = (value: string): Promise<number> => {
          const line = (key: string, text: string): string =>
            entryLine({ network: 'n', table: 'lasting', key, value: text });
          const backup = FIRST_LINE + line('first', 'v') + line('second', value) + LAST_LINE;
          return command(scene, [a.node.host], ['import', 'backup'], backup);
        };
        assert.notEqual(await restore('x'.repeat(7 * MIB)), 0);
        assert.equal(a.lasting.has('first'), false);
        return async () => {
          assert.equal(await restore('x'.repeat(7 * MIB - 2)), 0);
          assert.equal(scene.c.lasting.get('second')?.length, 7 * MIB - 2);
          a.lasting.delete('second');
        };
      },
    },
  ],
  'A node remembers 100 events of members, 200 other events (of each instance, ten about the list and ten about ejections), 32 warnings and 1,000 failed members':
    [
      {
        config: { encryption },
        isDear: true,
        told: /^remembered: 100, 32, 1000$/,
        reach: async (scene) => {
          const { a, b, c } = scene;
          for (let limit = 1; limit <= 33; limit += 1) {
            a.node.db.node.warnOfLimit('x'.repeat(limit), { limit });
            // Warnings of one kind are paced.
            await scene.world.sleep(60_000);
          }
          await (
            await phantoms(scene, await strangerIn(scene, encryption), [a, b, c], 1_010)
          )();
          const lines = (): Promise<AnswerLine[]> => answerTo(b.node.db.queries, a, 'events');
          const kinds = (await lines()).map(({ kind }) => String(kind));
          const warnings = kinds.filter((kind) => kind.startsWith('WARN')).length;
          scene.tell(
            `remembered: ${kinds.length - warnings}, ${warnings}, ${a.node.db.stats().failed.length}`,
          );
          return async () => {
            const { node } = await scene.add();
            assert.ok((await lines()).some(({ text }) => text === node.name));
          };
        },
      },
    ],
  'One survey of the cluster, as by `status`, asks at most 256 seeds, and stops searching for members after 10 s':
    [
      {
        of: 'seeds',
        config: { encryption },
        told: /nobody listens there/,
        reach: async (scene) => {
          const silent = keys(256).map((_, at) => `10.99.0.${at}`);
          const look = (seeds: readonly string[]): Promise<number> =>
            command(scene, [...seeds, scene.a.node.host], ['status']);
          assert.equal(await look(silent), 3);
          return async () => assert.equal(await look(silent.slice(1)), 0);
        },
      },
      {
        of: 'time',
        config: { encryption },
        isDear: true,
        told: /^ended after 1[01] s/,
        reach: async (scene) => {
          const { a, b, c, world } = scene;
          const timeOfLook = async (): Promise<number> => {
            const startedAt = world.now;
            await command(scene, [a.node.host], ['members']);
            return world.now - startedAt;
          };
          const fail = await phantoms(scene, await strangerIn(scene, encryption), [a, b, c], 1_600);
          // Silence takes a timeout, and a closed port does not.
          for (const { host } of a.node.db.members())
            if (host.startsWith('10.99.')) world.network.cut(OPERATOR, host);
          const tookMs = await timeOfLook();
          scene.tell(`ended after ${Math.floor(tookMs / 1_000)} s`);
          return async () => {
            world.heal();
            await fail();
            await world.sleep(60_000);
            assert.ok((await timeOfLook()) < 5_000);
          };
        },
      },
    ],
};
