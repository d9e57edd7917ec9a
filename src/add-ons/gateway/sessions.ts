import type { Presence, Tracked } from '../../networkdb/index.ts';
import type {
  Clock,
  Counters,
  TextSocket,
  TextSocketHandlers,
  Logger,
  Random,
  Timer,
} from '../../runtime/index.ts';
import { randomFraction, TokenBucket, utf8Length } from '../../runtime/index.ts';
import type { AgentRecord } from './agents.ts';
import { isNewer } from './agents.ts';
import { Allowances } from './allowances.ts';
import type { Admission } from './handshakes.ts';
import type { GatewayDirectory } from './directory.ts';
import type { AgentMessage, RefusalKind } from './messages.ts';
import { MAX_HELLO_BYTES, MAX_UNREAD_BYTES, readAgentMessage, refuse } from './messages.ts';
import type { AgentRequest, Answer } from './requests.ts';
import { errorAnswer } from './requests.ts';
import type { Subscriptions } from './subscriptions.ts';
import type { TableView } from './views.ts';

/*
 *   heartbeat ──> silent for 1.5 intervals ──> probed ──> silent for 3 intervals ──> down
 *
 * An agent is down when its deadline passes, not when its socket closes, because it may be reconnecting.
 * Hidden browser tabs delay timers by up to a minute but still answer messages, hence the probe.
 * If this process stalls, all deadlines are extended by the length of the stall.
 */

/** Dependencies of {@link Sessions}. */
export interface SessionParts<State> {
  readonly clock: Clock;
  readonly random: Random;
  readonly counters: Counters;
  readonly logger: Logger;
  readonly localName: string;
  readonly directory: GatewayDirectory;
  readonly presence: Presence<AgentRecord<State>>;
  readonly subscriptions: Subscriptions;
  readonly viewsOf: (id: string) => readonly TableView[];
  readonly ask: (request: AgentRequest) => Promise<Answer>;
  readonly requestsPerSecond: number;
  readonly graceMs: number;
  /** Called once a second, after the deadlines are checked. */
  readonly onSweep: () => void;
}

interface Session<State> {
  readonly id: string;
  record: AgentRecord<State>;
  /** Null until the record is published. */
  tracked: Tracked<AgentRecord<State>> | null;
  publishTimer: Timer | null;
  /** Null while the agent is disconnected. */
  socket: TextSocket | null;
  readonly views: readonly TableView[];
  /** The last gateway list that was sent on this socket. */
  gatewayList: Uint8Array | null;
  /** Bytes queued on admission. They do not count against the agent's unread answers. */
  snapshotBytes: number;
  /** When to probe the agent, and when to declare it down. */
  probeAt: number;
  downAt: number;
  isProbed: boolean;
  /** Limits heartbeats, states and refused requests. */
  readonly messages: TokenBucket;
  /** Runs until the connection must be renewed, and then until it expires. */
  expiryTimer: Timer | null;
}

/** The agents of this gateway, with their heartbeat deadlines and rate limits. */
export class Sessions<State> {
  readonly #parts: SessionParts<State>;
  /** Ordered by last heartbeat, oldest first, so that a sweep visits only the late agents. */
  readonly #sessions = new Map<string, Session<State>>();
  /** Ids that another gateway may also track, and when each was noticed. */
  readonly #duplicates = new Map<string, number>();
  /** Sessions that wait for their pending answers before they move. */
  readonly #draining = new Set<Session<State>>();
  readonly #allowances: Allowances;
  #timer: Timer | null = null;
  /** Agents that arrived from other gateways since the last sweep. */
  #recentMoves = 0;
  #isClosed = false;

  constructor(parts: SessionParts<State>) {
    this.#parts = parts;
    this.#allowances = new Allowances(parts.clock, parts.requestsPerSecond);
    this.#arm();
  }

  /** Number of agents, including disconnected ones that are not down yet. */
  get size(): number {
    return this.#sessions.size;
  }

  /** Whether a drained agent still waits for an answer. */
  get isDraining(): boolean {
    return this.#draining.size > 0;
  }

  /** Returns the ids of all connected agents. */
  connected(): readonly string[] {
    return [...this.#sessions.values()].filter(({ socket }) => socket !== null).map(({ id }) => id);
  }

  /** Starts or resumes the session of an authorized agent. */
  admit({ id, hello, socket, validForMs }: Admission): TextSocketHandlers {
    const { dial } = hello;
    const previous = this.#sessions.get(id);
    if (this.#isClosed) return this.#reject(socket, 'elsewhere');
    const isSame = previous?.record.session === hello.session;
    // An older connection of the same agent can arrive late.
    if (isSame && previous.record.dial > dial) return this.#reject(socket, 'replaced');
    if (previous?.socket) this.#disconnect(previous, isSame ? 'elsewhere' : 'replaced');
    let session: Session<State>;
    try {
      const views = this.#parts.viewsOf(id);
      const state = hello.state as State;
      const { clock, presence } = this.#parts;
      const known = presence.entries({ id });
      // An agent that moves keeps the time at which it came up.
      const since = Math.min(
        ...known.map((entry) => entry.state.since),
        clock.wallTime?.() ?? clock.now(),
      );
      const record = { session: hello.session, dial, since, state };
      const isListed = known.some(
        (entry) => entry.status === 'up' && entry.state.session === hello.session,
      );
      // With several old entries, each of their gateways may drop its own in favour of another's.
      const isMove = isListed && known.length === 1 && previous === undefined;
      session = this.#open({ id, record, socket, views }, isMove ? this.#publishDelayMs() : 0);
      if (known.length > 0) this.noteDuplicate(id);
    } catch (error) {
      this.#parts.logger.error({ agent: id, error }, 'gateway: failed to admit an agent');
      return this.#reject(socket, 'failed');
    }
    if (validForMs !== Infinity) this.#scheduleExpiry(session, validForMs);
    this.#scheduleHeartbeat(session);
    this.#guard(session, () => {
      for (const view of session.views) this.#parts.subscriptions.subscribe(socket, view);
    });
    session.snapshotBytes = socket.waitingBytes;
    // A second `next` tells the agent that it has all snapshots, so it empties the tables that it has lost.
    if (dial > 1 && session.socket === socket) this.#sendPace(socket);
    return {
      message: (text) => {
        if (session.socket === socket)
          this.#guard(session, () => this.#receive(session, socket, text));
      },
      closed: (code) => {
        if (session.socket !== socket) return;
        this.#release(session);
        if (code === NORMAL_CLOSURE) this.#down(session);
      },
    };
  }

  /** Notes that another gateway may also track this id. */
  noteDuplicate(id: string): void {
    if (this.#sessions.has(id) && !this.#duplicates.has(id))
      this.#duplicates.set(id, this.#parts.clock.now());
  }

  /** Sends an agent to another gateway as soon as its pending requests are answered or have timed out. */
  drain(id: string): void {
    const session = this.#sessions.get(id);
    if (!session?.socket) return;
    if (this.#allowances.isWaiting(id)) this.#draining.add(session);
    else this.#disconnect(session, 'drained');
  }

  /** Refuses an agent and marks it down. Returns whether it was connected. */
  remove(id: string): boolean {
    const session = this.#sessions.get(id);
    if (session === undefined) return false;
    const isConnected = session.socket !== null;
    if (isConnected) this.#evict(session, 'removed');
    this.#down(session);
    return isConnected;
  }

  /** Sends the gateway list if it has changed. A slow reader gets it with a later heartbeat. */
  sendGatewayList(id: string): void {
    const session = this.#sessions.get(id);
    if (!session?.socket || session.socket.waitingBytes > MAX_UNREAD_BYTES) return;
    const { message } = this.#parts.directory;
    if (session.gatewayList !== message) session.socket.send(message);
    session.gatewayList = message;
  }

  /** Disconnects all agents. Other gateways list them as unknown once this one has left. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const { socket, publishTimer, expiryTimer } of this.#sessions.values()) {
      if (socket !== null) refuse(socket, 'elsewhere');
      publishTimer?.cancel();
      expiryTimer?.cancel();
    }
    this.#sessions.clear();
    this.#duplicates.clear();
    this.#draining.clear();
  }

  /** Table reads and writes throw once the node has left or closed. */
  #guard(session: Session<State>, run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#parts.logger.error({ agent: session.id, error }, 'gateway: failed to serve an agent');
      this.#evict(session, 'failed');
    }
  }

  #open(
    given: Pick<Session<State>, 'id' | 'record' | 'socket' | 'views'>,
    publishAfterMs: number,
  ): Session<State> {
    const { id, record, socket, views } = given;
    const { clock } = this.#parts;
    const previous = this.#sessions.get(id);
    previous?.publishTimer?.cancel();
    const session: Session<State> = {
      id,
      record,
      socket,
      views,
      gatewayList: null,
      snapshotBytes: 0,
      tracked: previous?.tracked ?? null,
      publishTimer: null,
      probeAt: Infinity,
      downAt: Infinity,
      isProbed: false,
      messages: new TokenBucket(clock, { perSecond: MESSAGES_PER_SECOND, burst: MESSAGE_BURST }),
      expiryTimer: null,
    };
    if (publishAfterMs === 0) this.#publish(session);
    else {
      session.publishTimer = this.#parts.clock.schedule(publishAfterMs, () => {
        this.#guard(session, () => this.#publish(session));
      });
    }
    this.#sessions.set(id, session);
    return session;
  }

  /**
   * Gossiping a presence entry costs about as much as accepting the connection. When many agents move
   * at once, accept them first: their old entries keep them listed meanwhile.
   */
  #publishDelayMs(): number {
    const { graceMs, directory } = this.#parts;
    this.#recentMoves += 1;
    if (this.#recentMoves <= PROMPT_MOVES) return 0;
    return Math.min(MAX_PUBLISH_DELAY_MS, graceMs / 10, directory.heartbeatMs / 10);
  }

  /**
   * An agent presents a fresh token by reconnecting, which also renews its cookies and its views. It is
   * drained shortly before the expiry, so that it loses no request.
   */
  #scheduleExpiry(session: Session<State>, validForMs: number): void {
    const { clock, directory } = this.#parts;
    // An agent that comes back with the same token gets the next chance, and after the last one stays to the end.
    const earlyMs = Math.min(RENEW_MS.find((ms) => ms < validForMs) ?? 0, validForMs / 2);
    session.expiryTimer = clock.schedule(Math.min(validForMs - earlyMs, MAX_TIMER_MS), () => {
      session.expiryTimer = clock.schedule(earlyMs, () => this.#evict(session, 'expired'));
      // One agent need not wait for a crowd.
      session.socket?.send(`{"next":${directory.heartbeatMs},"spread":0}`);
      this.drain(session.id);
    });
  }

  #publish(session: Session<State>): void {
    session.publishTimer?.cancel();
    session.publishTimer = null;
    if (session.tracked !== null) session.tracked.update(session.record);
    else session.tracked = this.#parts.presence.track(session.id, session.record);
  }

  #receive(session: Session<State>, socket: TextSocket, text: string | null): void {
    const message = readAgentMessage(text);
    if (message === null || message.kind === 'hello') return this.#evict(session, 'message');
    if (message.kind === 'ask') return this.#ask(session, socket, message);
    if (!this.#isAllowed(session)) return this.#evict(session, 'limit');
    if (message.kind === 'beat') return this.#scheduleHeartbeat(session);
    if (utf8Length(text ?? '') > MAX_HELLO_BYTES) return this.#evict(session, 'tooLarge');
    session.record = { ...session.record, state: message.state as State };
    this.#publish(session);
  }

  #ask(
    session: Session<State>,
    socket: TextSocket,
    { ask, body }: Extract<AgentMessage, { kind: 'ask' }>,
  ): void {
    // The agent resends this request to its next gateway.
    if (this.#draining.has(session)) return;
    const answer = (given: Answer): void => {
      socket.send(`{"answer":${ask},${given.slice(1)}`);
    };
    // The agent sends requests but does not read the answers.
    const unreadBytes = socket.waitingBytes - session.snapshotBytes;
    if (unreadBytes > MAX_UNREAD_BYTES) return this.#evict(session, 'limit');
    const requests = this.#allowances.of(session.id);
    if (requests.pending >= MAX_PENDING_REQUESTS) {
      return this.#isAllowed(session)
        ? answer(errorAnswer('ERR_AGENT_LIMIT'))
        : this.#evict(session, 'limit');
    }
    requests.pending += 1;
    const delayMs = requests.rate.reserve();
    const isWanted = (): boolean => session.socket === socket;
    void this.#parts.ask({ id: session.id, body, delayMs, isWanted }).then((given) => {
      requests.pending -= 1;
      answer(given);
      // The agent may have reconnected since it asked.
      const current = this.#sessions.get(session.id);
      if (current !== undefined && this.#draining.has(current)) this.drain(current.id);
    });
  }

  /** Renews the agent's deadlines and tells it when to send the next heartbeat. */
  #scheduleHeartbeat(session: Session<State>): void {
    const { clock, directory } = this.#parts;
    const beatMs = directory.heartbeatMs;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    session.probeAt = clock.now() + PROBE_AFTER * beatMs;
    session.downAt = clock.now() + DOWN_AFTER * beatMs;
    session.isProbed = false;
    // Do not queue more messages for an agent that is not reading.
    if (session.socket === null || session.socket.waitingBytes > MAX_UNREAD_BYTES) return;
    this.sendGatewayList(session.id);
    this.#sendPace(session.socket);
  }

  #sendPace(socket: TextSocket): void {
    const { random, directory } = this.#parts;
    const factor = 1 - JITTER + 2 * JITTER * randomFraction(random);
    const next = Math.round(directory.heartbeatMs * factor);
    socket.send(`{"next":${next},"spread":${reconnectWindowMs(this.#sessions.size)}}`);
  }

  #isAllowed({ messages }: Session<State>): boolean {
    return messages.reserve() === 0;
  }

  #arm(): void {
    const { clock } = this.#parts;
    const dueAt = clock.now() + SWEEP_MS;
    this.#timer = clock.schedule(SWEEP_MS, () => {
      const lateMs = clock.now() - dueAt;
      if (lateMs > STALL_MS) this.#extend(lateMs);
      this.#timer = clock.afterPendingInput(() => {
        this.#arm();
        this.#recentMoves = 0;
        this.#checkDeadlines(clock.now());
        for (const [id, since] of [...this.#duplicates])
          this.#resolveDuplicate(id, clock.now() - since);
        this.#allowances.sweep();
        this.#parts.onSweep();
      });
    });
  }

  #extend(ms: number): void {
    for (const session of this.#sessions.values()) {
      session.probeAt += ms;
      session.downAt += ms;
    }
  }

  /** After the interval is shortened, a check can be late by up to 1.5 of the old intervals. */
  #checkDeadlines(now: number): void {
    for (const session of this.#sessions.values()) {
      if (now < session.probeAt) return;
      if (now >= session.downAt) this.#down(session);
      else if (!session.isProbed) {
        session.isProbed = true;
        session.socket?.send('{"ask":1}');
      }
    }
  }

  /**
   * Two gateways track the same id. Usually the agent has moved, and the gateway with the closed socket
   * drops its entry. If both sockets stay open, there are two agents, and the older one is closed.
   */
  #resolveDuplicate(id: string, forMs: number): void {
    const session = this.#sessions.get(id);
    const others = session === undefined ? [] : this.#remoteEntries(id);
    if (session === undefined || others.length === 0) {
      this.#duplicates.delete(id);
      return;
    }
    if (forMs < (session.socket === null ? HANDOVER_MS : REPLACE_MS)) return;
    const entries = this.#parts.presence.entries({ id });
    const own = entries.find(({ member }) => member === this.#parts.localName);
    const isOlder = own !== undefined && others.some((other) => isNewer(other, own));
    if (session.socket !== null && !isOlder) return;
    if (session.socket !== null) this.#evict(session, 'replaced');
    this.#down(session);
  }

  #remoteEntries(id: string): ReturnType<Presence<AgentRecord<State>>['entries']> {
    const { presence, localName } = this.#parts;
    return presence
      .entries({ id })
      .filter(({ member, status }) => member !== localName && status === 'up');
  }

  #evict(session: Session<State>, kind: RefusalKind): void {
    this.#parts.counters.add(`closed.${kind}`);
    this.#disconnect(session, kind);
  }

  #disconnect(session: Session<State>, kind: RefusalKind): void {
    const { socket } = session;
    this.#release(session);
    if (socket !== null) refuse(socket, kind);
  }

  #release(session: Session<State>): void {
    if (session.socket === null) return;
    for (const view of session.views) this.#parts.subscriptions.unsubscribe(session.socket, view);
    session.socket = null;
    session.expiryTimer?.cancel();
    this.#draining.delete(session);
  }

  /** Ends the session and its presence entry. */
  #down(session: Session<State>): void {
    const { socket } = session;
    this.#disconnect(session, 'silent');
    // A silent agent would not finish the closing handshake.
    socket?.drop();
    if (this.#sessions.get(session.id) !== session) return;
    this.#sessions.delete(session.id);
    session.publishTimer?.cancel();
    session.tracked?.end();
  }

  #reject(socket: TextSocket, kind: RefusalKind): TextSocketHandlers {
    this.#parts.counters.add(`refused.${kind}`);
    refuse(socket, kind);
    return { message: () => undefined, closed: () => undefined };
  }
}

/**
 * Time over which a gateway's agents spread their reconnects: 250 ms for 1,000 agents, 10 s for 10,000.
 * Listen backlogs absorb a short burst, but a large crowd must not arrive faster than it is admitted.
 */
export function reconnectWindowMs(agents: number): number {
  return Math.ceil(Math.min(MAX_SPREAD_MS, agents * Math.max(0.25, agents / 10_000)));
}

const JITTER = 0.1;
/** In heartbeat intervals. */
const PROBE_AFTER = 1.5;
const DOWN_AFTER = 3;
const SWEEP_MS = 1_000;
const STALL_MS = 1_000;
/** Moves per sweep that are published without delay. */
const PROMPT_MOVES = 32;
/** Less than it takes to declare a killed gateway failed, which would show its moved agents as unknown. */
const MAX_PUBLISH_DELAY_MS = 200;
/** When an agent is asked for a fresh token, before the expiry. The first is as long as a request may take. */
const RENEW_MS = [30_000, 5_000];
const MAX_TIMER_MS = 2 ** 31 - 1;
const HANDOVER_MS = 2_000;
const REPLACE_MS = 6_000;
const MAX_PENDING_REQUESTS = 64;
const MESSAGE_BURST = 40;
const MESSAGES_PER_SECOND = 15;
const MAX_SPREAD_MS = 10_000;
/** Close code of an agent that shuts down cleanly. */
const NORMAL_CLOSURE = 1_000;
