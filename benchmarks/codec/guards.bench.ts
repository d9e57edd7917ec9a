import type { WireName } from '../../src/codec/index.ts';
import { createWire, Keyring, Refusal, wireKeyLengths } from '../../src/codec/index.ts';
import { ReplayGuard, ClusterTime } from '../../src/memberlist/replay-guard.ts';
import type { Clock } from '../../src/runtime/index.ts';
import { printable } from '../../src/runtime/index.ts';
import { nodeClock, nodeEntropy } from '../../src/runtime/node/index.ts';
import type { AnyBench, Extent, Figures } from '../framework/bench.ts';
import { benchOf, check, checkSame } from '../framework/bench.ts';
import { nanosPer } from '../framework/timing.ts';

/** The cost of replay protection per packet, and of rejecting a packet. `size` is the length of the rejected packet. */

const FROM = { host: '10.0.0.2', port: 7946 };
const NAME = 'shop-7f9c-web-12';
const LEAST_SEALED_BYTES = 42;

const { now, schedule, afterPendingInput } = nodeClock();
const stopped: Clock = { now: () => 0, wallTime: () => 1e12, schedule, afterPendingInput };
const running: Clock = { now, wallTime: () => Date.now(), schedule, afterPendingInput };
const sevens = { fill: (target: Uint8Array) => target.fill(7) };
const dated = new ClusterTime(stopped, () => undefined).dated(sevens);
const guard = new ReplayGuard(running, new ClusterTime(running, () => undefined));

/** Returns a function that reads a packet with one key and returns the code of the refusal. */
function refuserOf(wire: WireName): (packet: Uint8Array) => string {
  const { packets } = createWire(wire, {
    keyring: new Keyring([new Uint8Array(32).fill(7)], wireKeyLengths(wire)),
    label: new Uint8Array(0),
    entropy: nodeEntropy(),
    verifyIncoming: true,
    verifyOutgoing: true,
    compression: false,
  });
  return (packet) => {
    const read = packets.read(packet);
    return read instanceof Refusal ? read.code : 'taken';
  };
}

const subject = {
  date: (nonce: Uint8Array): Uint8Array => {
    dated.fill(nonce);
    return nonce;
  },
  admit: (nonce: Uint8Array) => guard.admits(nonce, FROM),
  refuse: refuserOf('protobuf'),
  refuseAes: refuserOf('memberlist'),
  escape: (text: string) => printable(text),
};

function play({ date, admit, refuse, refuseAes, escape }: typeof subject, extent: Extent): Figures {
  const { budgetMs, size } = extent;
  const nonce = new Uint8Array(24);
  // 10^12 in six bytes, the marker, then the random bytes.
  const expected = [0, 0xe8, 0xd4, 0xa5, 0x10, 0, 0x74, 0x69, 0x6d, 0x65];
  checkSame(date(nonce), Uint8Array.from([...expected, ...Array<number>(14).fill(7)]), 'nonce');
  const fresh = new Uint8Array(24);
  const counter = new DataView(fresh.buffer, 12);
  let made = 0;
  const next = (): Uint8Array => {
    made += 1;
    counter.setUint32(0, Math.imul(made, 0x9e37_79b1));
    return fresh;
  };
  check(admit(next()) && !admit(fresh), 'a nonce is accepted only once');
  // A shorter packet is rejected as truncated before any key is tried.
  const sealed = new Uint8Array(Math.max(LEAST_SEALED_BYTES, size)).fill(0xe2);
  const envelope = new Uint8Array(sealed.length).fill(1);
  const plain = new Uint8Array(size).fill(3);
  check(refuse(sealed) === 'ERR_KEY_MISMATCH', 'noise with the encryption marker is refused');
  check(refuseAes(envelope) === 'ERR_KEY_MISMATCH', 'noise in an AES envelope is refused');
  check(refuse(plain) === 'ERR_NOT_SEALED', 'plain noise is refused');
  check(escape(NAME) === NAME && escape('\n') === '\\u{a}', 'names are escaped only where needed');
  return {
    date: nanosPer(budgetMs, () => date(nonce)),
    admit: nanosPer(budgetMs, () => admit(next())),
    'refuse-sealed': nanosPer(budgetMs, () => refuse(sealed)),
    'refuse-aes': nanosPer(budgetMs, () => refuseAes(envelope)),
    'refuse-plain': nanosPer(budgetMs, () => refuse(plain)),
    escape: nanosPer(budgetMs, () => escape(NAME)),
  };
}

export const guards: AnyBench = benchOf({ name: 'guards', subject, play });
