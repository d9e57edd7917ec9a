import assert from 'node:assert/strict';
import { request } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

/** Where a request can go, as `HOST:PORT`. Like nginx, it moves on to the next if a connection fails. Any answer counts. */
export type Upstreams = () => readonly string[];

const PAUSE_MS = 50;
const REQUEST_MS = 10_000;
/** The address of a removed container does not even refuse. */
const CONNECT_MS = 2_000;
/** One request in this many stores a new setting. The others read the latest. */
const WRITE_EVERY = 10;
/** For one request in this many, if it reads, the replica calls an instance with the registry's `fetch()`. */
const CALL_EVERY = 3;
const MAX_REQUESTS = 20_000;
/**
 * Customers take these ports in turn, which lie below those that Linux hands out. Linux remembers an unanswered
 * connection for two minutes, with the pod that kube-proxy chose for it, and sends a new one from the same port there
 * too. If it chose the ports, an outage would cost requests in later changes.
 */
const PORTS = { first: 12_000, count: 18_000 };

interface Served {
  readonly count: number;
  /** How many of the requests were answered through the registry. */
  readonly calls: number;
  /** Why requests failed. */
  readonly failures: readonly string[];
}

/** Steady requests to the service. They remember every setting that it has confirmed. */
export class Customers {
  readonly #upstreams: Upstreams;
  readonly #confirmed: string[] = [];
  #sent = 0;
  #calls = 0;
  #connections = 0;

  constructor(upstreams: Upstreams) {
    this.#upstreams = upstreams;
  }

  /** Sends requests while `act` runs. */
  async during(act: () => Promise<unknown>): Promise<Served> {
    const callsBefore = this.#calls;
    const requests: Promise<string | null>[] = [];
    const timer = setInterval(() => {
      if (requests.length < MAX_REQUESTS) requests.push(this.#visit().then(() => null, describe));
    }, PAUSE_MS);
    try {
      await act();
      await delay(WRITE_EVERY * PAUSE_MS);
    } finally {
      clearInterval(timer);
    }
    const failures = (await Promise.all(requests)).filter((failure) => failure !== null);
    return { count: requests.length, calls: this.#calls - callsBefore, failures };
  }

  /** Asserts that each of these replicas has every confirmed setting. */
  async assertNothingLost(replicas: readonly string[]): Promise<void> {
    assert.ok(this.#confirmed.length > 0 && replicas.length > 0);
    for (const replica of replicas) {
      const lost: string[] = [];
      for (const path of this.#confirmed)
        if ((await send(replica, 'GET', path)) !== `200 ${path}`) lost.push(path);
      assert.deepEqual(lost, [], `${replica} has lost settings`);
    }
  }

  async #visit(): Promise<void> {
    const number = (this.#sent += 1);
    const latest = this.#confirmed.at(-1);
    const isWrite = latest === undefined || number % WRITE_EVERY === 0;
    const [method, path] = isWrite ? ['PUT', `/setting-${number}`] : ['GET', latest];
    const isCall = !isWrite && number % CALL_EVERY === 0;
    const target = isCall ? `${path}?remote` : path;
    const all = this.#upstreams();
    for (const offset of all.keys()) {
      const isLast = offset === all.length - 1;
      this.#connections += 1;
      const sent = send(all[(number + offset) % all.length]!, method, target, {
        connectMs: isLast ? REQUEST_MS : CONNECT_MS,
        localPort: PORTS.first + (this.#connections % PORTS.count),
      });
      const answer = await sent.catch((error: unknown) => (isLast ? String(error) : null));
      if (answer === null) continue;
      if (answer !== `200 ${path}`) throw new Error(`${method} ${target}: ${answer}`);
      if (isWrite) this.#confirmed.push(path);
      if (isCall) this.#calls += 1;
      return;
    }
    throw new Error('no replica runs');
  }
}

/** The URLs in a replica's list of instances, sorted. */
export async function instancesAt(replica: string): Promise<string[]> {
  const answer = await send(replica, 'GET', '/-/instances');
  assert.match(answer, /^200 /);
  return answer.slice('200 '.length).split('\n').sort();
}

function describe(error: unknown): string {
  return `${new Date().toISOString()} ${String(error)}`;
}

/** A setting's value is its own path. @returns the status and the body */
async function send(
  to: string,
  method: string,
  path: string,
  { connectMs = REQUEST_MS, localPort = 0 }: { connectMs?: number; localPort?: number } = {},
): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { method, localPort, agent: false, signal: AbortSignal.timeout(REQUEST_MS) };
    const sent = request(`http://${to}${path}`, options, (response) => {
      let body = '';
      response.setEncoding('utf8').on('data', (text: string) => (body += text));
      response.on('error', reject).on('end', () => resolve(`${response.statusCode} ${body}`));
    });
    const giveUp = (): void => {
      if (sent.socket?.connecting === true) sent.destroy(new Error(`cannot connect to ${to}`));
    };
    // After a stall of this process, the connection gets a turn before it is judged.
    const timer = setTimeout(() => setImmediate(giveUp), connectMs);
    sent.on('close', () => clearTimeout(timer));
    sent.on('error', reject).end(method === 'PUT' ? path : undefined);
  });
}
