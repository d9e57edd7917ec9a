import type { Clock } from '../../../../runtime/index.ts';
import { GossipError, TimeoutError } from '../../../../runtime/index.ts';
import type {
  ClientRequest,
  ConnectionPool,
  IncomingMessage,
  Socket,
} from '../../../../runtime/node/proxy/index.ts';
import { failOnReset, soon } from '../../../../runtime/node/proxy/index.ts';
import { lateMs } from '../../calls/stats/service-record.ts';
import type { Attempt, AttemptResult, OpenBody, Outcome, TryListener } from '../../calls/work.ts';
import { resultOf } from '../../calls/work.ts';
import { mayRepeatAfterError, mayRepeatAfterStatus } from '../policy.ts';
import { flawOf, relayInterim } from './answer.ts';
import type { Client } from './client.ts';
import { Deadline } from './deadline.ts';
import type { Endpoint } from './endpoint.ts';
import { namesWebSocket } from './tunnel.ts';
import type { Upload } from './upload.ts';

/** What an upstream request needs of the exchange that it belongs to. */
export interface UpstreamExchange {
  readonly gateway: { readonly pool: ConnectionPool; readonly clock: Clock };
  readonly client: Client;
  readonly upload: Upload | null;
  readonly isRetryable: boolean;
  readonly isWebSocket: boolean;
  relay(winner: UpstreamRequest, answer: IncomingMessage, from: Endpoint, body: OpenBody): void;
  fail(status: number, error: unknown): void;
}

/** A request that has no connection after this long goes to another instance, if there is one. */
const CONNECT_MS = 1_000;

/** One request to one instance, until its answer begins. It is its own outcome. */
export class UpstreamRequest implements Outcome<null>, TryListener {
  result: AttemptResult = 'failure';
  mayRepeat = false;
  isUnsent = false;
  error: Error | undefined = undefined;
  status: number | undefined = undefined;
  waitsForClient = false;
  readonly #exchange: UpstreamExchange;
  readonly #endpoint: Endpoint;
  readonly #attempt: Attempt<null>;
  readonly #outgoing: ClientRequest;
  #state: 'unsent' | 'sent' | 'ended' = 'unsent';
  #connectTimer: Deadline | null = null;
  /** Set as soon as a valid head has arrived. */
  #answer: IncomingMessage | null = null;

  constructor(
    exchange: UpstreamExchange,
    endpoint: Endpoint,
    attempt: Attempt<null>,
    outgoing: ClientRequest,
  ) {
    this.#exchange = exchange;
    this.#endpoint = endpoint;
    this.#attempt = attempt;
    this.#outgoing = outgoing;
  }

  start(): void {
    const outgoing = this.#outgoing;
    const { client, gateway } = this.#exchange;
    this.#attempt.listener = this;
    outgoing.on('error', (error) => this.#broke(error));
    outgoing.on('response', (answer) => this.#answered(answer, flawOf(answer)));
    outgoing.on('information', (interim) => relayInterim(client, interim));
    outgoing.on('upgrade', (answer, socket, head) => this.#upgraded(answer, socket, head));
    gateway.pool.onConnected(outgoing, () => this.#send());
    if (this.#state === 'unsent') this.#awaitConnection();
  }

  take(body: OpenBody): null {
    const answer = this.#answer;
    if (answer === null) this.#exchange.fail(502, this.error);
    else this.#exchange.relay(this, answer, this.#endpoint, body);
    return null;
  }

  /** Ends the request, unless its answer has arrived whole. Then the connection can be used again. */
  discard(): void {
    this.#end();
    const answer = this.#answer;
    if (answer?.statusCode === 101) answer.socket.destroy();
    else if (answer?.complete === true && this.#outgoing.writableEnded) answer.resume();
    else this.#outgoing.destroy();
  }

  abort(): void {
    this.discard();
  }

  unlisted(): void {
    this.#moveOn('left the list before it accepted a connection');
  }

  /** Ends the try through the client's fault, so that it says nothing about the instance. */
  abandon(): void {
    this.discard();
    this.#attempt.end({ result: 'nothing', mayRepeat: false, take: () => null });
  }

  #send(): void {
    if (this.#state !== 'unsent') return;
    this.#state = 'sent';
    this.#connectTimer?.cancel();
    const { upload } = this.#exchange;
    if (upload === null) this.#outgoing.end();
    else upload.sendTo(this.#outgoing);
  }

  #awaitConnection(): void {
    const { clock } = this.#exchange.gateway;
    this.#connectTimer = new Deadline(clock, CONNECT_MS, () => {
      this.#awaitConnection();
      this.#moveOn('accepts no connection');
    });
  }

  #moveOn(why: string): void {
    if (this.#state !== 'unsent' || !this.#attempt.hasAlternative()) return;
    this.#fail(new TimeoutError('ERR_TIMEOUT', `proxy: ${this.#endpoint.url} ${why}`));
  }

  #upgraded(answer: IncomingMessage, socket: Socket, head: Uint8Array): void {
    // The event `close` follows an error, and the tunnel acts on that.
    socket.on('error', () => undefined).unshift(head);
    const isWanted = this.#exchange.isWebSocket && namesWebSocket(answer);
    if (!isWanted || this.#state === 'ended') socket.destroy();
    this.#answered(answer, isWanted ? null : 'an upgrade that nobody asked for');
  }

  #answered(answer: IncomingMessage, flaw: string | null): void {
    if (flaw !== null) {
      const text = `proxy: ${this.#endpoint.url} answered with ${flaw}`;
      return this.#fail(new GossipError('ERR_REMOTE', text));
    }
    if (this.#state === 'ended') return;
    this.#answer = answer;
    const { gateway, isRetryable } = this.#exchange;
    const keepAlive = answer.headers['keep-alive'];
    if (typeof keepAlive === 'string') gateway.pool.noteKeepAlive(answer.socket, keepAlive);
    // By then, Node has parsed the part of the body that came with the head.
    soon(() => {
      if (this.#state === 'ended') return;
      const status = answer.statusCode ?? 0;
      if (!answer.complete) failOnReset(answer);
      this.result = resultOf(status);
      this.status = status;
      this.waitsForClient = this.#hasUploadStalled();
      this.mayRepeat = mayRepeatAfterStatus(status, isRetryable);
      this.#end();
      this.#attempt.end(this);
    });
  }

  /** The connection has failed. After a whole answer, such as one with stray bytes behind it, that harms nobody. */
  #broke(error: Error): void {
    if (this.#answer?.complete === true) return;
    this.#fail(error);
    // Node would take the error for the end of an answer that has no length.
    this.#answer?.destroy(error);
  }

  #fail(error: Error): void {
    if (this.#state === 'ended') return;
    this.#answer = null;
    this.error = error;
    this.isUnsent = this.#state === 'unsent';
    this.waitsForClient = this.#hasUploadStalled();
    this.mayRepeat = mayRepeatAfterError(this.#state, this.#exchange.isRetryable);
    this.discard();
    this.#attempt.end(this);
  }

  #hasUploadStalled(): boolean {
    const { gateway, upload } = this.#exchange;
    return upload?.waitsForClient === true && gateway.clock.now() - upload.movedAt >= lateMs(0);
  }

  #end(): void {
    this.#state = 'ended';
    this.#connectTimer?.cancel();
  }
}
