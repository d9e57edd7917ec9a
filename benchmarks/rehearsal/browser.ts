import type { IncomingMessage } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';

import type { Replica } from '../service/fleet.ts';
import { bodyOf, cookieOf, request } from '../service/request.ts';
import type { Tally } from './tally.ts';

export type Target = Pick<Replica, 'socketPath' | 'isSick'>;

/** The service as the visitors see it. */
export interface Site {
  /** The web replicas, including one that is frozen. */
  readonly replicas: readonly Target[];
  /** False while all workers are stopped. Visitors then start no jobs. */
  readonly takesJobs: () => boolean;
  /** The tally of the running event. */
  readonly tally: Tally;
}

/** What a page shows of its session. */
export interface Page {
  readonly user?: string;
  readonly saved?: string;
}

/** A request has failed, and the tally knows. Its visitor gives up, because the session's state is now unknown. */
export class RequestFailed extends Error {}

/** Between the browser and the service. A save has this long to reach the replica that gets the redirected request. */
const ROUND_TRIP_MS = 10;
const MESSAGE_LIMIT_MS = 5_000;
const POLL_MS = 20;

/** One visitor's browser, behind a load balancer that sends each of its requests to the next healthy replica. */
export class Browser {
  cookie = '';
  readonly #site: Site;
  readonly #user: string;
  #turn: number;
  #stream: { readonly replica: Target; readonly response: IncomingMessage } | null = null;
  #heard = '';

  constructor(site: Site, user: string, firstTurn: number) {
    this.#site = site;
    this.#user = user;
    this.#turn = firstTurn;
  }

  get(path: string): Promise<string> {
    return this.#send(this.#next(), path, bodyOf);
  }

  async page(replica: Target = this.#next(), path = '/page'): Promise<Page> {
    return JSON.parse(await this.#send(replica, path, bodyOf)) as Page;
  }

  /** Sends a form, and follows its redirect as soon as it has the headers. Resolves when both answers have ended. */
  async submit(path: string, replica: Target = this.#next()): Promise<Page> {
    let follow: (location: string) => void;
    const page = new Promise<string>((resolve) => (follow = resolve))
      .then((location) => delay(ROUND_TRIP_MS, location))
      .then((location) => this.page(this.#next(), location));
    const form = this.#send(replica, path, async (response) => {
      const { location } = response.headers;
      if (location !== undefined) follow(location);
      await bodyOf(response);
      if (location === undefined) throw new Error('no redirect');
    });
    return (await Promise.all([page, form]))[0];
  }

  /** Like {@link submit}, while a second tab loads a page from the same replica. Rendering that page can hold up the form's save. */
  async submitBesidePage(path: string): Promise<Page> {
    const replica = this.#next();
    return (await Promise.all([this.submit(path, replica), this.page(replica, '/page?tab=2')]))[0];
  }

  /** Opens the event stream, unless it is open. */
  async listen(): Promise<void> {
    if (this.#stream?.response.destroyed === false) return;
    const replica = this.#next();
    await this.#send(replica, `/events/${this.#user}`, async (response) => {
      if (response.statusCode !== 200) await bodyOf(response);
      response.setEncoding('utf8').on('data', (text: string) => (this.#heard += text));
      this.#stream = { replica, response };
    });
  }

  /** Whether a message fails to arrive, although the stream stays open and its replica healthy. */
  async misses(message: string): Promise<boolean> {
    const { replica, response } = this.#stream!;
    for (let waitedMs = 0; waitedMs < MESSAGE_LIMIT_MS; waitedMs += POLL_MS) {
      if (this.#heard.includes(`data: ${message}\n`) || response.destroyed || replica.isSick)
        return false;
      await delay(POLL_MS);
    }
    return true;
  }

  close(): void {
    this.#stream?.response.destroy();
  }

  #next(): Target {
    const healthy = this.#site.replicas.filter(({ isSick }) => !isSick);
    return healthy[(this.#turn += 1) % healthy.length]!;
  }

  /** A request to a killed or frozen replica is slow or fails on any side, so the tally leaves it out. */
  async #send<Body>(
    replica: Target,
    path: string,
    read: (response: IncomingMessage) => Promise<Body>,
  ): Promise<Body> {
    const { tally } = this.#site;
    const wasSick = replica.isSick;
    const counts = (): boolean => !wasSick && !replica.isSick;
    const sentAt = performance.now();
    try {
      const response = await request(replica, path, { cookie: this.cookie, visitor: this.#user });
      this.cookie = cookieOf(response) ?? this.cookie;
      return await read(response);
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      if (counts()) tally.note('failed request', `/${path.split('/')[1]}: ${code ?? message}`);
      throw new RequestFailed(path, { cause });
    } finally {
      if (counts()) tally.requestsMs.push(performance.now() - sentAt);
    }
  }
}
