// How a member counts the answers that its key is revoked. `networkdb/copies/readiness/shut-out.test.ts` has whole clusters.
import assert from 'node:assert/strict';
import { test } from 'node:test';

import { KeyStreamCodec, NO_BYTES } from '../../../src/codec/index.ts';
import { onStart } from '../../../src/cluster/key-state/on-start.ts';
import { NO_MOMENT } from '../../../src/cluster/key-state/state.ts';
import { ShutOut } from '../../../src/cluster/keys/shut-out.ts';
import type { Address } from '../../../src/runtime/index.ts';
import { utf8 } from '../../../src/runtime/index.ts';
import { NEW, OLD } from '../../support/key-events.ts';
import { slow } from '../../support/slow.ts';

const at = (number: number, port = 7946): Address => ({ host: `10.0.0.${number}`, port });
const TWIN: Address = { host: 'fd00::2', port: 7946 };
const ignore = (): void => undefined;

/** The lone member at the first of three seeds, which has the key OLD, and the hosts that it asks. */
function lone(): [ShutOut, string[]] {
  const asked: string[] = [];
  const context = {
    delegates: {},
    events: { listeners: { on: ignore } },
    local: { address: at(1) },
    ports: { transport: { interfaceAddresses: () => [] } },
    rejoin: { lost: { addresses: () => [] } },
    seeds: { hosts: () => [at(1), at(2), at(3), TWIN] },
    table: { all: () => [{ address: at(1), state: 'alive' }] },
  };
  const keys = onStart({ list: [OLD], isHandWritten: false, saved: null }, NO_MOMENT);
  const requests = { ask: ({ host }: Address) => asked.push(host) };
  return [new ShutOut(context as never, { keys } as never, requests as never), asked];
}

test('one seed that repeats its answer makes a member ask the others once', () => {
  const [shutOut, asked] = lone();
  for (let count = 0; count < 3; count += 1) shutOut.heard(at(2), OLD.fingerprint);
  assert.deepEqual([shutOut.reason, asked], [null, ['10.0.0.3']]);
});

test('a seed that answers over both IP families has one voice', () => {
  const [shutOut] = lone();
  for (const from of [at(2), TWIN]) shutOut.heard(from, OLD.fingerprint);
  assert.equal(shutOut.reason, null);
});

slow('the oldest of 4,097 answers counts only once it is given again', () => {
  const [shutOut] = lone();
  shutOut.heard(at(2), OLD.fingerprint);
  for (let port = 1; port < 4_096; port += 1) shutOut.heard(at(9, port), OLD.fingerprint);
  shutOut.heard(at(3), OLD.fingerprint);
  assert.equal(shutOut.reason, null);
  shutOut.heard(at(2), OLD.fingerprint);
  assert.match(String(shutOut.reason), /^the members at 10\.0\.0\.2, 10\.0\.0\.3 say/);
});

test('a refusal calls a key revoked only if it names that key and the same label', () => {
  const codecOf = (label: string): KeyStreamCodec =>
    new KeyStreamCodec(utf8(label), { fill: (target) => target.fill(5) });
  const callsRevoked = (refusal: Uint8Array): boolean => {
    let count = 0;
    const read = codecOf('a').dial(OLD, NO_BYTES, ignore, ignore, () => (count += 1));
    assert.throws(() => refusal.forEach((byte) => read(Uint8Array.of(byte))), {
      code: 'ERR_KEY_MISMATCH',
    });
    return count > 0;
  };
  const both = codecOf('a').refusal([NEW.fingerprint, OLD.fingerprint]);
  assert.equal(Buffer.from(both).toString('hex'), `02016102${NEW.fingerprint}${OLD.fingerprint}`);
  const others = [
    codecOf('a').refusal([]),
    codecOf('a').refusal([NEW.fingerprint]),
    codecOf('').refusal([OLD.fingerprint]),
  ];
  assert.deepEqual([both, ...others].map(callsRevoked), [true, false, false, false]);
});
