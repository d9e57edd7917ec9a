import assert from 'node:assert/strict';
import { test } from 'node:test';

import type { RingKey } from '../../../src/codec/index.ts';
import { Keyring } from '../../../src/codec/index.ts';
import { RotationCoordinator } from '../../../src/cluster/keys/rotation-coordinator.ts';
import { KeyStore } from '../../../src/cluster/keys/key-store.ts';
import { SeededRandom, silentLogger } from '../../../src/runtime/index.ts';
import { VirtualClock } from '../../../src/simulator/index.ts';
import { OLD, R1, R2 } from '../../support/key-events.ts';

/* A coordinator with more members than it addresses in one turn. The members are scripted, because real ones would be slow. */

const COUNT = 500;

function driverOfMany() {
  const clock = new VirtualClock();
  const members = Array.from({ length: COUNT }, (_, at) => {
    const [name, startId] = [`n${at}`, new Uint8Array(4)];
    return { name, address: { host: name }, startId, state: 'alive', isLocal: false };
  });
  const context = {
    delegates: {},
    keyring: new Keyring([], [32]),
    ports: { clock, logger: silentLogger, random: new SeededRandom(1) },
    table: {
      peers: () => members.filter(({ state }) => state === 'alive'),
      memberCount: () => COUNT,
    },
  } as never;
  const ignore = (): void => undefined;
  const store = new KeyStore(
    context,
    { list: [OLD], isHandWritten: false, saved: null },
    {
      onStep: () => coordinator.changed(),
      onChange: ignore,
      onNews: ignore,
      onOlder: ignore,
    },
  );
  const sent: { host: string; token: number }[] = [];
  const send = ({ host }: { host: string }, _envelope: unknown, _kind: unknown, token: number) =>
    sent.push({ host, token });
  const coordinator: RotationCoordinator = new RotationCoordinator(context, store, {
    send,
  } as never);
  const order = (key: RingKey) =>
    coordinator.order({ key, source: 'random', isRevoking: false }, ignore);
  return { clock, coordinator, members, order, sent };
}

test('a step goes to 500 members in batches, and reaches all within 40 ms', () => {
  const { clock, order, sent } = driverOfMany();
  order(R1);
  clock.runFor(1);
  assert.ok(sent.length > 0 && sent.length < COUNT / 4, `${sent.length} in the first batch`);
  clock.runFor(39);
  assert.equal(new Set(sent.map(({ host }) => host)).size, COUNT);
});

test('an abort between two batches is sent once to every member', () => {
  const { clock, coordinator, members, order, sent } = driverOfMany();
  const rotation = order(R1);
  clock.runFor(1);
  sent.length = 0;
  coordinator.cancel(rotation);
  clock.runFor(40);
  assert.deepEqual(
    sent.map(({ host }) => host),
    members.map(({ name }) => name),
  );
});

test('a rotation does not report as missing a member that died before it, during an aborted one', () => {
  const { clock, coordinator, members, order, sent } = driverOfMany();
  const aborted = order(R1);
  clock.runFor(40);
  coordinator.cancel(aborted);
  members[0]!.state = 'dead';
  const next = order(R2);
  sent.length = 0;
  clock.runFor(40);
  for (const { token } of sent) coordinator.confirmed({ token, inventory: { added: [] } } as never);
  assert.deepEqual(coordinator.resultOf(next).missing, []);
});
