// `set`, `delete` and `import` while members stop, start, crash or are cut off, at each moment of the command.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { CommandResult } from '../../support/command.ts';
import { settleFully } from '../../support/command.ts';
import { KEY, Shop } from '../../support/shop.ts';
import { slow, smallOr } from '../../support/slow.ts';

interface Job {
  readonly args: readonly string[];
  readonly input?: string;
  /** The table afterwards. */
  readonly wanted: Readonly<Record<string, unknown>>;
  readonly output: RegExp;
}

const OPERATOR = '10.9.9.9';
const BEFORE = { kept: 1, changed: 1, old: 1 };
const FILE = { a: 1, b: 2, c: 3, changed: 2, kept: 1 };
const IMPORT: Job = {
  args: ['import', 'flags.json', 'shop', 'flags', '--prune', '--check'],
  input: JSON.stringify(FILE),
  wanted: FILE,
  output: /^shop: 3 created, 1 updated, 1 deleted, 1 unchanged; /,
};
const SET: Job = {
  args: ['set', 'shop', 'flags', 'changed', '2'],
  wanted: { ...BEFORE, changed: 2 },
  output: /^old: 1\nnew: 2\n/,
};
const DELETE: Job = {
  args: ['delete', 'shop', 'flags', 'old'],
  wanted: { kept: 1, changed: 1 },
  output: /^old: 1\nnew: \(none\)\n/,
};

async function filledShop(): Promise<Shop> {
  const shop = await Shop.of(4);
  for (const at of [1, 2, 3, 4]) shop.flags(at);
  for (const [key, value] of Object.entries(BEFORE)) shop.flags(2).set(key, value);
  await shop.sleep(1_000);
  return shop;
}

/** Runs a job through the seed d4. It writes through d1. @param onDial - gets the number of each of its connections */
function run(shop: Shop, job: Job, onDial: (count: number) => void): Promise<CommandResult> {
  let count = 0;
  shop.network.onStream = ({ host }) => {
    if (host !== OPERATOR) return;
    const at = (count += 1);
    shop.clock.schedule(0, () => onDial(at));
  };
  return shop.run([...job.args, '--seed', shop.node(4).host], {
    input: job.input ?? '',
    host: OPERATOR,
  });
}

/** Runs a job once for each of its connections, and lets something happen as that one opens. */
async function atEachMoment(
  job: Job,
  happen: (shop: Shop) => unknown,
  check: (shop: Shop, result: CommandResult, moment: { text: string; fromEnd: number }) => void,
): Promise<void> {
  let dials = 0;
  const calm = await filledShop();
  await run(calm, job, (count) => (dials = count));
  await calm.close();
  for (let at = dials; at > 0; at -= dials - at < 3 ? 1 : smallOr(7, 1)) {
    const shop = await filledShop();
    const result = await run(shop, job, (count) => count === at && void happen(shop));
    const text = `at connection ${at} of ${dials}: ${result.output}${result.told.join('\n')}`;
    check(shop, result, { text, fromEnd: dials - at });
    await shop.close();
  }
}

function assertHeld(shop: Shop, { wanted }: Job, members: readonly number[], text: string): void {
  for (const at of members) {
    const held = Object.fromEntries(
      Array.from(shop.flags(at).entries(), ({ key, value }) => [key, value]),
    );
    assert.ok(
      JSON.stringify(held) === JSON.stringify(wanted, Object.keys(wanted).sort()),
      `d${at} ${text}`,
    );
  }
}

const stop = (shop: Shop, ...members: number[]): Promise<unknown> =>
  Promise.all(members.map((at) => shop.node(at).db.stop()));

const DEPARTURES: readonly [what: string, happen: (shop: Shop) => unknown, stayers: number[]][] = [
  ['two other members stop', (shop) => stop(shop, 2, 3), [1, 4]],
  ['the member that it writes through stops', (shop) => stop(shop, 1), [2, 3, 4]],
  ['that member leaves the network', (shop) => shop.node(1).db.network('shop')?.leave(), [2, 3, 4]],
  ['another member leaves without a drain', (shop) => shop.node(2).db.leave(), [1, 3, 4]],
];

for (const job of [IMPORT, SET, DELETE]) {
  const departures = job === IMPORT ? DEPARTURES : smallOr(DEPARTURES.slice(0, 2), DEPARTURES);
  for (const [what, happen, stayers] of departures) {
    slow(`${job.args[0]} succeeds whenever ${what}`, () =>
      atEachMoment(job, happen, (shop, { exitCode, output, told }, { text }) => {
        assert.deepEqual([exitCode, told], [0, []], text);
        assert.match(output, job.output, text);
        assertHeld(shop, job, stayers, text);
      }),
    );
  }
}

for (const job of [IMPORT, SET, DELETE]) {
  const key = job === DELETE ? 'old' : 'changed';
  slow(`${job.args[0]} leaves a newer value alone when another member takes over`, async () => {
    const shop = await filledShop();
    // The command's flush waits for d3. Meanwhile a program answers the change, and the acting member crashes.
    const paused = shop.flags(1).subscribe(() => {
      if (shop.flags(1).get(key) === 1) return;
      paused.close();
      shop.node(3).runtime.pause(1_200);
      shop.clock.schedule(200, () => shop.flags(2).set(key, 'newer'));
      shop.clock.schedule(300, () => void shop.node(1).db.close());
    });
    const { output, told } = await run(shop, job, () => undefined);
    assert.match(output, job.output);
    assert.deepEqual(told, [
      'note: a program has meanwhile changed one key, which keeps that newer value',
    ]);
    assertHeld(shop, { ...job, wanted: { ...job.wanted, [key]: 'newer' } }, [2, 3, 4], output);
    await shop.close();
  });
}

/** Runs `set`, and lets something happen just before it writes. */
async function setWhile(shop: Shop, happen: () => void): Promise<CommandResult> {
  let dials = 0;
  await run(shop, { ...SET, args: SET.args.with(-1, '1') }, (count) => (dials = count));
  // The write, the flush and the member list come last.
  return run(shop, SET, (count) => count === dials - 3 && happen());
}

slow('a member that crashes is reported, although another stops meanwhile', async () => {
  const shop = await filledShop();
  const { exitCode, output } = await setWhile(shop, () => {
    void shop.node(2).db.close();
    void stop(shop, 3);
  });
  assert.match(output, /\n2 of 3 members hold the change; not confirmed by d2\n$/);
  assert.equal(exitCode, 1);
  await shop.close();
});

slow('a new member does not make up for one that is cut off', async () => {
  const shop = await filledShop();
  const { db } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  const { exitCode, output } = await setWhile(shop, () => {
    shop.network.clog(OPERATOR, shop.node(1).host, 2_000);
    shop.clock.schedule(1_500, () => shop.network.partition([[shop.node(2).host]]));
    void db.join([shop.node(1).host]).then(() => db.joinNetwork('shop'));
  });
  assert.match(output, /\n4 of 5 members hold the change; not confirmed by d2\n$/);
  assert.equal(exitCode, 1);
  await shop.close();
});

slow('an import is finished if its member crashes, and reports that member', () =>
  atEachMoment(
    IMPORT,
    (shop) => shop.node(1).db.close(),
    (shop, { exitCode, output }, { text, fromEnd }) => {
      assertHeld(shop, IMPORT, [2, 3, 4], text);
      // Only at these moments is the command sure to need that member still.
      if (fromEnd < 1 || fromEnd > 3) return;
      assert.match(output, /; 3 of 4 members hold them; not confirmed by d1\n$/, text);
      assert.equal(exitCode, 1, text);
    },
  ),
);

slow('a command waits a moment for a member that is starting', async () => {
  const shop = await filledShop();
  const { db, host } = await shop.spawnDb({ encryption: { keys: [KEY] } });
  await shop.settle(db.join([shop.node(1).host]));
  // It cannot fetch the tables for two seconds.
  const others = shop.dbs.slice(0, 4);
  for (const other of others) shop.network.cut(host, other.host, 'both', 'streams');
  shop.clock.schedule(2_000, () => shop.network.heal());
  const joined = db.joinNetwork('shop');
  await shop.sleep(200);
  const { exitCode, output } = await run(shop, SET, () => undefined);
  assert.deepEqual([exitCode, output.split('\n')[2]], [0, '5 of 5 members hold the change']);
  await settleFully(shop, joined);
  assertHeld(shop, SET, [1, 2, 3, 4, 5], '');
  await shop.close();
});

test('a command does not write through a member that drains', async () => {
  const shop = await filledShop();
  shop.node(1).db.drain();
  await shop.sleep(1_000);
  assert.equal((await run(shop, SET, () => undefined)).exitCode, 0);
  assert.equal(shop.flags(4).get('changed', { detail: true })?.owner, 'd2');
  await shop.close();
});

slow('an import whose member stops halfway is finished, and nothing is written twice', async () => {
  const shop = await filledShop();
  const wanted = {
    ...BEFORE,
    ...Object.fromEntries(Array.from({ length: 4_500 }, (_, at) => [`n${1_000 + at}`, at])),
  };
  let stopped: Promise<unknown> | undefined;
  const job = { ...IMPORT, input: JSON.stringify(wanted), wanted };
  const { exitCode, output } = await run(shop, job, () => {
    if (stopped === undefined && shop.flags(1).has('n1000')) stopped = stop(shop, 1);
  });
  assert.equal(
    output,
    'shop: 4500 created, 0 updated, 0 deleted, 3 unchanged; 3 of 3 members hold them\n',
  );
  assertHeld(shop, job, [2, 3, 4], '');
  const owners = ['kept', 'n1000', 'n5499'].map(
    (key) => shop.flags(4).get(key, { detail: true })?.owner,
  );
  assert.deepEqual([exitCode, owners], [0, ['d2', 'd1', 'd4']]);
  await shop.close();
});
