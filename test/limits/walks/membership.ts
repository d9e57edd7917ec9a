import assert from 'node:assert/strict';
import { mock } from 'node:test';

import { encodeCompound, MAX_GO_STREAM_BYTES, MESSAGE_TYPE } from '../../../src/codec/index.ts';
import { utf8 } from '../../../src/index.ts';
import { MemoryFiles } from '../../../src/simulator/index.ts';
import type { RawPeer } from '../../../testkit/peers/raw-peer.ts';
import type { Scene, Walk, Walks } from '../scene.ts';
import { keys } from '../scene.ts';
import { phantoms, strangerIn } from '../stranger.ts';

/** Input from outside that a member must drop. */
function dropped(told: RegExp, send: (stranger: RawPeer, scene: Scene) => unknown): Walk {
  return {
    told,
    reach: async (scene) => {
      await send(await strangerIn(scene), scene);
      await scene.world.sleep(100);
    },
  };
}

function keyOf(number: number): string {
  return number.toString(16).padStart(2, '0').repeat(32);
}

/** Changes the key more often than members pass on, and lets members in that know only some of those keys. */
function keyChanges(of: string, count: number, revoke: boolean, admitted: readonly number[]): Walk {
  return {
    of,
    config: { encryption: { keys: [keyOf(1)] } },
    told: /^all have the last key/,
    reach: async (scene) => {
      const missing: string[] = [];
      for (let number = 2; number <= count; number += 1) {
        missing.push(...(await scene.a.node.db.rotateKey({ key: keyOf(number), revoke })).missing);
        await scene.world.sleep(1_000);
      }
      if (missing.length === 0) scene.tell('all have the last key');
      return async () => {
        for (const number of admitted) await scene.add({ encryption: { keys: [keyOf(number)] } });
      };
    },
  };
}

/** The limits of the membership, and of the codec below it. */
export const MEMBERSHIP: Walks = {
  "own metadata; a peer's": [
    {
      config: { limits: { maxMetadataBytes: 512 } },
      told: /^claims.refused/,
      reach: async (scene) => {
        const { a, c, world } = scene;
        const stranger = await strangerIn(scene);
        const isListedWith = async (size: number): Promise<boolean> => {
          stranger.send(a.node, stranger.alive({ metadata: new Uint8Array(size) }));
          await world.sleep(1_000);
          return c.node.db.members().some(({ name }) => name === stranger.name);
        };
        assert.equal(await isListedWith(513), false);
        return async () => {
          assert.equal(await isListedWith(512), true);
          stranger.send(a.node, {
            type: 'dead',
            incarnation: 1,
            node: stranger.name,
            from: stranger.name,
          });
        };
      },
    },
  ],
  'user messages waiting': [
    {
      ...dropped(/^WARN_LIMIT limits.maxWaitingUserMessages/, (stranger, { a }) => {
        const many = encodeCompound(keys(250).map(() => Uint8Array.of(MESSAGE_TYPE.user, 0)));
        for (let count = 0; count < 20; count += 1) stranger.sendMessage(a.node, many);
      }),
      config: { limits: { maxWaitingUserMessages: 64 } },
    },
  ],
  'claims waiting for gossip': [
    {
      config: { limits: { maxQueuedBroadcasts: 64 } },
      told: /^WARN_LIMIT limits.maxQueuedBroadcasts/,
      reach: async (scene) => phantoms(scene, await strangerIn(scene), [scene.a], 100),
    },
  ],
  'probes relayed at once': [
    {
      config: { limits: { maxRelayedProbes: 2 } },
      told: /^WARN_LIMIT limits.maxRelayedProbes/,
      reach: async (scene) => {
        const { a, b, world } = scene;
        const stranger = await strangerIn(scene);
        const relayed = async (count: number): Promise<number> => {
          stranger.heard.length = 0;
          const target = Uint8Array.from(b.node.host.split('.'), Number);
          const noSource = { sourceAddress: new Uint8Array(0), sourcePort: 0, sourceNode: '' };
          for (let seq = 0; seq < count; seq += 1)
            stranger.send(a.node, {
              type: 'indirectPing',
              seq,
              node: b.node.name,
              target,
              port: 7946,
              wantsNack: false,
              ...noSource,
            });
          await world.sleep(1_000);
          return stranger.heard.filter(({ type }) => type === 'ack').length;
        };
        assert.equal(await relayed(10), 2);
        return async () => assert.equal(await relayed(2), 2);
      },
    },
  ],
  'idle time of a stream': [
    dropped(/^streams.rejected.slow/, async ({ transport }, { a, world }) => {
      const ignore = (): void => undefined;
      transport
        .dial({ host: a.node.host, port: 7946 }, { onData: ignore, onClose: ignore })
        .write(Uint8Array.of(0x0e, 0, 0, 0x40, 0, 0));
      await world.sleep(11_000);
    }),
  ],
  'members whose tables a member fetches when a whole cluster starts': [
    {
      isDear: true,
      told: /^ready without some/,
      reach: async (scene) => {
        const { world } = scene;
        const nodes = await world.spawnMany(36);
        const counts = await Promise.all(
          nodes.map(async ({ db }) => {
            const network = await db.joinNetwork('mass');
            network.table('lasting', utf8(), { lifetime: 'network' }).set(db.name, 'v');
            await network.ready();
            return db.stats().tables.counters['tables.sync.ok'] ?? 0;
          }),
        );
        scene.tell(Math.min(...counts) < 35 ? 'ready without some' : counts.join());
        const tables = nodes.map(({ db }) =>
          db.network('mass')?.table('lasting', utf8(), { lifetime: 'network' }),
        );
        while (tables.some((table) => table?.size !== 36)) await world.sleep(500);
        return () => Promise.all(nodes.map((node) => node.stop()));
      },
    },
  ],
  'seeds from a function; members in the peers file': [
    {
      of: 'seeds',
      told: /^64 are tried/,
      reach: async (scene) => {
        const { a, world } = scene;
        const { db } = await world.spawn({ join: false });
        db.on('warning', ({ code, fields }) => {
          const error = fields['error'] as { fields: { attempts: unknown[] } } | undefined;
          if (code === 'WARN_ALONE') scene.tell(`${error?.fields.attempts.length} are tried`);
        });
        let mend = (): void => undefined;
        const mended = new Promise<void>((resolve) => (mend = resolve));
        await db.join(async function* () {
          yield keys(200).map((_, at) => `10.99.0.${at}`);
          await mended;
          yield [a.node.host];
        });
        await world.sleep(30_000);
        return async () => {
          mend();
          await world.until(() => db.members().length === 4);
          await db.stop();
        };
      },
    },
    {
      of: 'peers file',
      told: /^64 are saved/,
      reach: async (scene) => {
        const added = await scene.add({ rejoin: { peersFile: '/peers' } });
        const { node } = added;
        const saved = (): number =>
          (JSON.parse(node.files.get('/peers') ?? '') as { peers: string[] }).peers.length;
        const fail = await phantoms(scene, await strangerIn(scene), [scene.a, added], 70);
        await scene.world.sleep(6_000);
        scene.tell(`${saved()} are saved`);
        return async () => {
          await fail();
          await scene.agreement();
          await scene.world.sleep(6_000);
          assert.equal(saved(), 3);
        };
      },
    },
  ],
  'failed members that are retried': [
    {
      told: /^64 are retried/,
      reach: async (scene) => {
        const { a, b, c, world } = scene;
        const [away, stranger] = [await scene.add(), await strangerIn(scene)];
        world.cut(away.node, a.node);
        world.cut(away.node, b.node);
        world.cut(away.node, c.node);
        await world.sleep(60_000);
        // Both sides forget each other, so only the seed is left to bring them together.
        await (
          await phantoms(scene, stranger, [a, b, c, away], 70)
        )();
        await world.sleep(60_000);
        const dial = mock.method(away.node.runtime.transport, 'dial');
        await world.sleep(240_000);
        const hosts = new Set(dial.mock.calls.map(({ arguments: [to] }) => to.host));
        dial.mock.restore();
        hosts.delete(a.node.host);
        scene.tell(`${hosts.size} are retried`);
        return () => world.heal();
      },
    },
  ],
  'keys in a hand-written key file; keys and revocations that a member tells others of': [
    {
      of: 'file',
      config: { encryption: { keys: [keyOf(1)] } },
      told: /^WARN_KEY_FILE .*line 6 exceeds the limit of 5 keys/,
      reach: async (scene) => {
        const files = new MemoryFiles();
        const write = (count: number): void =>
          files.set(
            '/keys',
            keys(count)
              .map((_, at) => `hex:${keyOf(at + 1)}\n`)
              .join(''),
          );
        write(1);
        const { node } = await scene.add({ encryption: { keyFile: '/keys' } }, files);
        write(6);
        await scene.world.sleep(5_000);
        assert.equal(node.db.keyring.list().length, 1);
        return async () => {
          write(5);
          await scene.world.until(() => node.db.keyring.list().length === 5);
        };
      },
    },
    keyChanges('given keys', 8, false, [1, 8]),
    keyChanges('revocations', 19, true, [19]),
  ],
  label: [
    {
      told: /label: must be text of at most 255 bytes/,
      reach: (scene) => scene.attempt(() => scene.add({ label: 'x'.repeat(256) })),
    },
  ],
  nesting: [
    dropped(/^packets.dropped.ERR_CODEC_LIMIT/, (stranger, { a }) => {
      let nested: Uint8Array = Uint8Array.of(MESSAGE_TYPE.user, 1);
      for (let depth = 0; depth < 9; depth += 1) nested = encodeCompound([nested]);
      stranger.sendMessage(a.node, nested);
    }),
  ],
  'frame; record; stream': [
    dropped(/^streams.rejected.ERR_CODEC_LIMIT/, (stranger, { a }) => {
      const hugeRecord = Uint8Array.of(0x06, 0xff, 0xff, 0x7f);
      return stranger.requestOf(a.node, hugeRecord);
    }),
  ],
  'stream beside Go': [
    {
      ...dropped(/^streams.rejected.ERR_CODEC_LIMIT/, (stranger, { a }) => {
        // The head of a compressed message, which ends with the length of its bytes.
        const head = Buffer.from('0982a4416c676f00a3427566db00000000', 'hex');
        head.writeUInt32BE(MAX_GO_STREAM_BYTES + 1, head.length - 4);
        return stranger.dialBytes(a.node, head);
      }),
      config: { wire: 'memberlist' },
    },
  ],
  incarnation: [
    dropped(/^WARN_INCARNATION_EXHAUSTED/, (stranger, { a }) => {
      const claim = { incarnation: 2 ** 32 - 1, node: a.node.name, from: stranger.name };
      stranger.send(a.node, { type: 'suspect', ...claim });
    }),
  ],
};
