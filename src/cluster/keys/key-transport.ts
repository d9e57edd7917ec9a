import type { RingKey } from '../../codec/index.ts';
import {
  concatBytes,
  isKeyStream,
  KeyMessageCodec,
  keyMessageNonce,
  NO_BYTES,
  readUint32,
  ringKeyOf,
  wireKeyLengths,
  writeUint32,
} from '../../codec/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import { sharesTime } from '../../memberlist/index.ts';
import type { Address, StreamConnection } from '../../runtime/index.ts';
import { formatAddress, sameAddress, sample } from '../../runtime/index.ts';
import { decodeKeyBody, encodeKeyBody } from '../key-state/key-body.ts';
import { readsIds, sayingReadsIds, withKeyIds, withKeys } from '../key-state/key-ids.ts';
import type { KeyMessage } from '../key-state/key-message.ts';
import {
  answersRequest,
  FIRST_REQUEST_TOKEN,
  KEY_MESSAGE_KINDS,
} from '../key-state/key-message.ts';
import { openingKeys } from '../key-state/outgoing.ts';
import { includesKey, usableKeys } from '../key-state/state.ts';
import type { KeyStore } from './key-store.ts';
import { KeyStreams } from './key-streams.ts';
import type { MajorityContext } from './majority.ts';
import { newToken } from './tokens.ts';
import { keyDatagramReader, streamDatagram } from './v2/datagram-streams.ts';
import { mayBeReplayedAsk } from './v2/replayed-asks.ts';
import { RunningPeers } from './v2/running-peers.ts';

type Context = Uses<
  'config' | 'counters' | 'datedNonces' | 'ports' | 'release2' | 'replays' | 'table'
> &
  MajorityContext;

/** Which message is meant. */
export type Subject = Pick<KeyMessage, 'kind' | 'token'>;

/** The key that encrypts a message, and the way that it takes. */
export interface Envelope {
  readonly key: RingKey;
  /** If set, this function sends the body back the way that a message came. */
  readonly carry?: ((body: Uint8Array) => void) | undefined;
  /** Whether that way is a stream, which closes once the message has been heard. */
  readonly isStream?: boolean;
}

/** The part of the key manager that gets the messages. */
export interface KeyListener {
  hear(message: KeyMessage, envelope: Envelope, from: Address): void;
  /** Whether a message, in which ids stand for the keys, is worth a stream. */
  wants(message: KeyMessage): boolean;
  /** Whether the holder of a key may fetch our message. */
  repeats(subject: Subject, seal: RingKey): boolean;
}

/**
 * Sends and receives key messages. All that it sends comes from `keyMessageOf()` in `key-state/outgoing.ts`, which leaves
 * out the keys that must not be sent.
 *
 * A key leaves only inside a key stream, so a key that is stolen later opens no recording of it. A packet has only the
 * ids of its keys (`key-state/key-ids.ts`). A receiver that lacks one of them fetches the sender's message over a stream,
 * under the key that sealed the packet. So a rotation takes one stream for each member, and a fetch that fails is like a
 * lost packet. Only a running member of 2.0 gets keys in packets.
 */
export class KeyTransport {
  readonly #context: Context;
  readonly #store: KeyStore;
  readonly #listener: KeyListener;
  readonly #codec: KeyMessageCodec;
  readonly #streams: KeyStreams;
  readonly #running: RunningPeers;
  /** The token of each fetch that is under way, by its peer, key and subject. */
  readonly #fetches = new Map<string, number>();
  /** The rotation whose step we could not read, and when we first saw that or last asked a third member. */
  #loan: { readonly newKey: string; at: number } | null = null;

  constructor(context: Context, store: KeyStore, listener: KeyListener) {
    const { config, datedNonces, ports } = context;
    this.#context = context;
    this.#store = store;
    this.#listener = listener;
    const entropy = sharesTime(config) ? datedNonces : ports.entropy;
    this.#codec = new KeyMessageCodec({ label: config.label, entropy });
    this.#streams = new KeyStreams(context);
    this.#running = new RunningPeers(ports.entropy);
  }

  send(to: Address, { carry, key }: Envelope, kind: KeyMessage['kind'], token: number): void {
    const { ports, release2 } = this.#context;
    const subject = { kind, token };
    const post = (datagram: Uint8Array): void => ports.transport.sendPacket(to, datagram);
    if (carry !== undefined) carry(this.#body(subject, key));
    else if (release2.releaseAt(to) === '2.0') this.#sendToRelease2(to, key, subject, post);
    else post(this.#datagram(this.#body(subject, key), key, false));
  }

  /**
   * Sends a message over a new stream, which also brings the answer. A port forward or a firewall may pass no UDP.
   *
   * @returns a function that ends the stream
   */
  stream(to: Address, key: RingKey, kind: KeyMessage['kind'], token: number): () => void {
    const { ports, release2 } = this.#context;
    if (release2.releaseAt(to) === '2.0') {
      let close: (() => void) | null = () => undefined;
      this.#sendToRelease2(to, key, { kind, token }, (datagram) => {
        close?.();
        close &&= streamDatagram(ports.transport, to, datagram, (it) => this.receive(it, to));
      });
      return () => {
        close?.();
        close = null;
      };
    }
    const body = this.#body({ kind, token }, key);
    let end = this.#streams.exchange(to, key, body, (outcome) => {
      if (outcome instanceof Uint8Array) this.#hearRecord(outcome, { key }, to);
      else if (outcome === 'silent' && release2.releaseAt(to) === 'unknown')
        end = this.#askRelease2(to, key, kind === 'ask' ? token : newToken(ports.entropy));
    });
    return () => end();
  }

  /** Whether we are fetching the answer with this token. */
  isFetching(token: number): boolean {
    return [...this.#fetches.values()].includes(token);
  }

  /** Handles a key datagram. @param write - sends a datagram back, if this one came over a stream */
  receive(datagram: Uint8Array, from: Address, write?: (datagram: Uint8Array) => void): void {
    const { counters, ports } = this.#context;
    const { keys } = this.#store;
    const opened = this.#codec.open(datagram, openingKeys(keys));
    const whole = opened && withKeys(opened.body, [...usableKeys(keys), ...keys.aborted]);
    const message = opened && this.#decode(whole ?? opened.body);
    if (opened === null || message === null || this.#isReplay(datagram, message, opened.key, from))
      return counters.add('keys.dropped');
    const { key } = opened;
    const isRelease2 = !readsIds(opened.body);
    if (isRelease2 && mayBeReplayedAsk(this.#context, keys, message))
      return counters.add('keys.dropped');
    if (isRelease2 && answersRequest(message))
      this.#running.answered(message.token, keys.state.newKey);
    const carry = (body: Uint8Array): void => {
      const answer = this.#datagram(body, key, isRelease2);
      if (write === undefined) ports.transport.sendPacket(from, answer);
      else write(answer);
    };
    const isStream = write !== undefined;
    if (whole !== null) return this.#listener.hear(message, { key, carry, isStream }, from);
    if (!this.#isWorthFetching(message, key)) return;
    this.#fetch(from, key, message, (body) => this.#hearRecord(body, { key, carry }, from));
    if (message.kind === 'step') this.#borrow(opened.body, message, { key, carry }, from);
  }

  /** Serves a stream that begins like a key message, and returns the function that takes its bytes. */
  accept(connection: StreamConnection, end: () => void): (bytes: Uint8Array) => void {
    const { remote } = connection;
    const keys = (): readonly RingKey[] => openingKeys(this.#store.keys);
    const serve = (request: Uint8Array, key: RingKey, carry: (body: Uint8Array) => void): void => {
      const subject = decodeFetch(request);
      if (subject === null) this.#hearRecord(request, { key, carry, isStream: true }, remote);
      else if (this.#listener.repeats(subject, key)) carry(this.#body(subject, key));
    };
    const onDatagram = (datagram: Uint8Array): void => {
      this.receive(datagram, remote, (answer) => void connection.write(answer));
      end();
    };
    let start = NO_BYTES;
    let read: ((bytes: Uint8Array) => void) | undefined;
    return (bytes) => {
      if (read !== undefined) return read(bytes);
      start = concatBytes([start, bytes]);
      if (start.length < 2) return;
      read = isKeyStream(start)
        ? this.#streams.accept(connection, keys, serve, end)
        : keyDatagramReader(onDatagram);
      read(start);
    };
  }

  stop(): void {
    this.#streams.stop();
  }

  #body({ kind, token }: Subject, seal: RingKey): Uint8Array {
    const isOutnumbered = kind === 'answer' && this.#context.absent.isOutnumbered;
    return encodeKeyBody({ ...this.#store.message(kind, token, seal), isOutnumbered });
  }

  #datagram(body: Uint8Array, seal: RingKey, isForRelease2: boolean): Uint8Array {
    const { sendable } = this.#store.keys;
    return this.#codec.seal(
      isForRelease2 ? sayingReadsIds(body) : withKeyIds(body, sendable),
      seal,
    );
  }

  #decode(body: Uint8Array): KeyMessage | null {
    return decodeKeyBody(body, wireKeyLengths(this.#context.config.wire));
  }

  /** Handles a body that came in a key stream. The stream's key may have gone out of use since the handshake. */
  #hearRecord(body: Uint8Array, envelope: Envelope, from: Address): void {
    const whole = includesKey(openingKeys(this.#store.keys), envelope.key) && withKeys(body, []);
    const message = whole ? this.#decode(whole) : null;
    if (message === null) this.#context.counters.add('keys.dropped');
    else this.#listener.hear(message, envelope, from);
  }

  /** What `#isReplay()` has not checked must answer a question that is still open. */
  #isWorthFetching(message: KeyMessage, key: RingKey): boolean {
    const isChecked = message.kind !== 'ask' && includesKey(usableKeys(this.#store.keys), key);
    return (isChecked || answersRequest(message)) && this.#listener.wants(message);
  }

  #fetch(from: Address, key: RingKey, subject: Subject, onBody: (body: Uint8Array) => void): void {
    const id = `${formatAddress(from)} ${key.fingerprint} ${subject.kind} ${subject.token}`;
    if (this.#fetches.has(id) || this.#fetches.size >= MAX_FETCHES) return;
    this.#fetches.set(id, subject.token);
    this.#streams.exchange(from, key, encodeFetch(subject), (outcome) => {
      this.#fetches.delete(id);
      if (outcome instanceof Uint8Array) onBody(outcome);
    });
  }

  /**
   * No stream may pass between us and a coordinator. So while a step stays unreadable, we ask one other member after
   * another for its keys. They only stand in for the ids of that step, so the lender has no say in it.
   */
  #borrow(step: Uint8Array, { state }: KeyMessage, envelope: Envelope, from: Address): void {
    const { ports, table } = this.#context;
    const now = ports.clock.now();
    if (this.#loan?.newKey !== state.newKey) this.#loan = { newKey: state.newKey, at: now };
    if (now - this.#loan.at < LOAN_MS) return;
    this.#loan.at = now;
    const others = table.peers().filter(({ address }) => !sameAddress(address, from));
    const [lender] = sample(ports.random, others, 1);
    if (lender === undefined) return;
    const subject = { kind: 'answer', token: FIRST_REQUEST_TOKEN } as const;
    this.#fetch(lender.address, envelope.key, subject, (body) => {
      const lent = this.#decode(body);
      const named = lent === null ? [] : [lent.primary, lent.other, ...lent.admitting];
      const keys = named.flatMap((it) => (it?.bytes ? ringKeyOf(it.bytes) : []));
      const whole = withKeys(step, [...usableKeys(this.#store.keys), ...keys]);
      if (whole !== null) this.#hearRecord(whole, envelope, from);
    });
  }

  /** Posts a datagram with its keys, once the member has shown that it runs (`v2/running-peers.ts`). */
  #sendToRelease2(
    to: Address,
    key: RingKey,
    subject: Subject,
    post: (datagram: Uint8Array) => void,
  ): void {
    const send = (it: Subject): void => post(this.#datagram(this.#body(it, key), key, true));
    const { sendable, state } = this.#store.keys;
    if (subject.kind === 'ask' || sendable.length === 0) return send(subject);
    const ask = (token: number): void => send({ kind: 'ask', token });
    this.#running.whenRunning(to, state.newKey, ask, () => {
      if (this.#listener.repeats(subject, key)) send(subject);
    });
  }

  /** Asks as 2.0 does. An ask holds no key, and an answer with our token proves which release has sent it. */
  #askRelease2(to: Address, key: RingKey, token: number): () => void {
    const { ports, release2 } = this.#context;
    const ask = this.#datagram(this.#body({ kind: 'ask', token }, key), key, false);
    return streamDatagram(ports.transport, to, ask, (datagram) => {
      const body = this.#codec.open(datagram, [key])?.body;
      if (body && !readsIds(body) && this.#decode(body)?.token === token) release2.proved(to);
      this.receive(datagram, to);
    });
  }

  /**
   * Whether an opened datagram is a duplicate, or minutes old.
   *
   * The age is measured in the time on which the members agree. A request for the current key and its answer always
   * pass, because a process without that key cannot learn this time. Replaying them does no harm: neither holds a
   * key, and the answer counts only with the random token of an open request.
   */
  #isReplay(datagram: Uint8Array, message: KeyMessage, key: RingKey, from: Address): boolean {
    if (message.kind === 'ask' || answersRequest(message)) return false;
    // A message under a key that is out of use cannot change our keys. Skip the check for it, because the check would
    // let it advance the cluster's time.
    if (!includesKey(usableKeys(this.#store.keys), key)) return false;
    return !this.#context.replays.admits(keyMessageNonce(datagram), from);
  }
}

/** A fetch is the kind of the message (1 byte) and its token (4). */
function encodeFetch({ kind, token }: Subject): Uint8Array {
  const fetch = new Uint8Array(FETCH_BYTES);
  fetch[0] = KEY_MESSAGE_KINDS.indexOf(kind);
  writeUint32(fetch, 1, token);
  return fetch;
}

function decodeFetch(record: Uint8Array): Subject | null {
  const kind = record.length === FETCH_BYTES ? KEY_MESSAGE_KINDS[record[0] as number] : undefined;
  return kind === undefined ? null : { kind, token: readUint32(record, 1) };
}

const FETCH_BYTES = 5;
const LOAN_MS = 1500;
/** Maximum concurrent fetches. The sender of a message that finds no room repeats it. */
const MAX_FETCHES = 64;
