import assert from 'node:assert/strict';
import { test } from 'node:test';

import { registry } from '../../src/add-ons/registry/index.ts';
import { sessionStore } from '../../src/drivers/express-session/index.ts';
import type { Memberlist } from '../../src/cluster/public.ts';
import { NetworkPubSub } from '../../src/drivers/graphql-subscriptions/index.ts';
import { bytes } from '../../src/index.ts';
import { slowAfterFirst } from '../support/slow.ts';
import { assertComplete } from './assert-complete.ts';
import { addressOf, KEY, Stage } from './stage.ts';

/*
 * Every call that takes bytes or a value gets a buffer, which is overwritten as soon as the call returns.
 */

/** Makes the call with `pass`, which overwrites the buffer afterwards. @returns what arrived */
type Pass = <Result>(call: (buffer: Buffer) => Result) => Result;
interface Row {
  readonly send: (stage: Stage, pass: Pass) => Promise<Uint8Array | undefined>;
  readonly sizes: readonly number[];
}

const PACKET = [32, 1_000];
const STREAM = [32, 5_000, 65_535, 65_537, 200_000];

function write(how: 'create' | 'update' | 'set', ttlMs?: number): Row {
  return {
    sizes: STREAM,
    async send({ here, there }, pass) {
      const table = here.table('t', bytes, { ttlMs });
      if (how === 'update') table.set('key', Uint8Array.of(0));
      pass((buffer) => table[how]('key', buffer));
      await here.flush();
      return there.table('t', bytes, { ttlMs }).get('key');
    },
  };
}

function userMessage(
  sizes: readonly number[],
  send: (from: Memberlist, to: string, buffer: Buffer) => unknown,
): Row {
  return {
    sizes,
    async send(stage, pass) {
      const heard: Uint8Array[] = [];
      const to = await stage.member({ user: { onUserMessage: (message) => heard.push(message) } });
      const from = await stage.peerOf(to);
      await pass((buffer) => send(from, to.name, buffer));
      await stage.world.until(() => heard.length > 0);
      return heard[0];
    },
  };
}

/** A Buffer's JSON is `{ type, data }`. @param path - the field of the agent's messages that holds it */
function fromAgent(
  field: string,
  send: (stage: Stage, pass: Pass) => ReturnType<Stage['agent']>,
): Row {
  return {
    sizes: PACKET,
    async send(stage, pass) {
      const { line } = send(stage, pass);
      line.open();
      await stage.world.sleep(1);
      line.welcome();
      const [, data] = new RegExp(`"${field}":{"type":"Buffer","data":(.*?])`).exec(
        line.sent.join(),
      )!;
      return Uint8Array.from(JSON.parse(data!) as number[]);
    },
  };
}

/** A second node has the key that was passed, and can join only if the first seals with it. */
function key(start: (stage: Stage, pass: Pass) => Promise<Stage['db']>): Row {
  return {
    sizes: [32],
    async send(stage, pass) {
      const db = await start(stage, pass);
      const expected = new Uint8Array(32).fill(7);
      await (await stage.node({ encryption: { keys: [expected] } })).join([addressOf(db)]);
      return expected;
    },
  };
}

const sealed = (stage: Stage) => stage.node({ encryption: { keys: [KEY] } });

const ROWS: Record<string, Row> = {
  'Table.create(value)': write('create'),
  'Table.update(value)': write('update', 60_000),
  'Table.set(value)': write('set'),
  'Registry.register(value)': {
    sizes: PACKET,
    send({ here, there }, pass) {
      const check = (): Promise<void> => Promise.resolve();
      pass((buffer) => registry(here, 's', bytes).register(buffer, { check }));
      return registry(there, 's', bytes).waitForInstance();
    },
  },
  'Channel.publish(message)': {
    sizes: STREAM,
    async send({ here, there }, pass) {
      const watch = there.channel('c').watch();
      await pass((buffer) => here.channel('c').publish(buffer));
      return (await watch.next()).value?.message;
    },
  },
  'NetworkPubSub.publish(payload)': {
    sizes: STREAM,
    async send({ here, there }, pass) {
      const watch = there.channel('c').watch();
      await pass((buffer) => new NetworkPubSub(here, 'c', bytes).publish('news', buffer));
      return (await watch.next()).value?.message;
    },
  },
  'Channel.send(message)': {
    sizes: STREAM,
    async send({ here, there, peer }, pass) {
      const watch = there.channel('c').watch();
      await pass((buffer) => here.channel('c').send(peer.name, buffer));
      return (await watch.next()).value?.message;
    },
  },
  'Service.call(request)': {
    sizes: STREAM,
    send({ here, there, peer }, pass) {
      there.service('s').serve((request) => request);
      return pass((buffer) => here.service('s').call(peer.name, buffer));
    },
  },
  'Service.callAny(request)': {
    sizes: STREAM,
    send({ here, there }, pass) {
      there.service('s').serve((request) => request);
      return pass((buffer) => here.service('s').callAny(buffer));
    },
  },
  'Presence.track(state) Tracked.update(state)': {
    sizes: PACKET,
    async send({ here, there }, pass) {
      const tracked = pass((buffer) => here.presence('p', bytes).track('ann', buffer));
      pass((buffer) => tracked.update(buffer));
      await here.flush();
      return there.presence('p', bytes).entries()[0]?.state;
    },
  },
  'Memberlist.sendBestEffort(message)': userMessage(PACKET, (from, to, buffer) =>
    from.sendBestEffort(to, buffer),
  ),
  'Memberlist.sendReliable(message)': userMessage(STREAM, (from, to, buffer) =>
    from.sendReliable(to, buffer),
  ),
  'Memberlist.broadcast(message)': userMessage(PACKET, (from, _, buffer) => from.broadcast(buffer)),
  'RingKeys.add(key) RingKeys.use(key)': key(async (stage, pass) => {
    const db = await sealed(stage);
    pass((buffer) => db.keyring.add(buffer));
    pass((buffer) => db.keyring.use(buffer));
    return db;
  }),
  'RingKeys.replaceKeys(primary)': key(async (stage, pass) => {
    const db = await sealed(stage);
    pass((buffer) => db.keyring.replaceKeys([buffer], buffer));
    return db;
  }),
  'RingKeys.status(options).key': key(async (stage, pass) => {
    const db = await sealed(stage);
    pass((buffer) => db.keyring.replaceKeys([buffer], buffer));
    const { using } = await pass((buffer) => db.keyring.status({ key: buffer }));
    assert.deepEqual(using, [db.name]);
    return db;
  }),
  'RotateKeyOptions.key': key(async (stage, pass) => {
    const db = await sealed(stage);
    await pass((buffer) => db.rotateKey({ key: buffer, revoke: false }));
    return db;
  }),
  'AgentOptions.state': fromAgent('state', (stage, pass) =>
    pass((state) => stage.agent({ state })),
  ),
  'Agent.set(state)': fromAgent('state', (stage, pass) => {
    const started = stage.agent();
    pass((state) => started.agent.set(state));
    return started;
  }),
  'Agent.request(body)': fromAgent('body', (stage, pass) => {
    const started = stage.agent();
    void pass((body) => started.agent.request(body));
    return started;
  }),
};

const EXCEPTIONS = {
  'it is only compared, during the call': 'PickOptions.except',
  'these are the methods of Table, with other types':
    'SchemaTable.create(value) SchemaTable.update(value) SchemaTable.set(value)',
  'contextOf() only looks the object up': 'ChannelMessage.message',
  'it is read like a stream, until the promise settles': 'NetworkDB.import(source)',
  'Keyv passes text': 'NetworkStore.set(value)',
  'nothing is kept or sent':
    'FeedIterator.throw(reason) GossipError.[Symbol.hasInstance](value) RingKeys.remove(key) TableCodec.* Trace.addPacket(bytes)',
  'only a number is used': 'ExpressStore.init(options).limit',
  'it is only passed back to the callback': 'Table.forEach(thisArg)',
  'it only carries a type': "Network.table(codec).'~input' json(schema).'~standard'.types.*",
  'only the node calls its ports': 'Entropy.* Transport.* MemoryTransport.* StreamConnection.*',
};

async function assertArrives({ send, sizes }: Row): Promise<void> {
  for (const size of sizes) {
    const pass: Pass = (call) => {
      const buffer = Buffer.alloc(size, 7);
      try {
        return call(buffer);
      } finally {
        buffer.fill(9);
      }
    };
    await Stage.run(async (stage) => {
      const arrived = await send(stage, pass);
      assert.ok(arrived && Buffer.alloc(size, 7).equals(arrived), `${size} bytes have changed`);
    });
  }
}

const variant = slowAfterFirst();
for (const [name, row] of Object.entries(ROWS)) {
  // @shows own-writes-4
  variant(`what is passed to ${name} is what is sent`, () => assertArrives(row));
}

test('every call that takes bytes or a value has a row', () => {
  assertComplete('values', ROWS, EXCEPTIONS);
});

test('a key that is passed to create() is copied', () =>
  assertArrives(
    key((stage, pass) => pass((buffer) => stage.node({ encryption: { keys: [buffer] } }))),
  ));

test('a session is saved as it was passed', () =>
  Stage.run(async ({ here, there }) => {
    const [store, other] = [sessionStore(here), sessionStore(there)];
    const session = { cookie: { originalMaxAge: 60_000 }, user: 'ann' };
    const saved = new Promise((resolve) => store.set('id', session, resolve));
    session.user = 'bob';
    await saved;
    const read = await new Promise((resolve) => other.get('id', (_, found) => resolve(found)));
    assert.deepEqual(read, { ...session, user: 'ann' });
  }));

test('a handler may answer each call from the same buffer', () =>
  Stage.run(async ({ here, there, peer }) => {
    for (const size of STREAM) {
      const buffer = new Uint8Array(size);
      there.service(`s${size}`).serve(([fill]) => buffer.fill(fill!));
      const calls = [1, 2, 3].map((fill) =>
        here.service(`s${size}`).call(peer.name, Uint8Array.of(fill)),
      );
      assert.deepEqual(
        (await Promise.all(calls)).map((reply) => reply.at(-1)),
        [1, 2, 3],
      );
    }
  }));

test('a watch yields the topics that a message was published with', () =>
  Stage.run(async ({ here, there }) => {
    const watches = [
      there.channel('c').watch({ topics: ['b'] }),
      here.channel('c').watch({ local: true }),
    ];
    const topics = ['a', 'b'];
    void here.channel('c').publish(Uint8Array.of(1), { topics });
    topics.length = 0;
    await here.channel('c').publish(Uint8Array.of(2));
    for (const watch of watches) {
      const read = [(await watch.next()).value?.topics, (await watch.next()).value?.topics];
      assert.deepEqual(read, [['a', 'b'], []]);
      assert.ok(read.every((each) => Object.isFrozen(each)));
    }
  }));
