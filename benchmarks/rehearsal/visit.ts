import { setTimeout as delay } from 'node:timers/promises';

import type { Site } from './browser.ts';
import { Browser, RequestFailed } from './browser.ts';
import type { Fault } from './tally.ts';

const FORMS = 6;
/** One visitor in this many also changes a setting. */
const ADMIN_EVERY = 5;

/** One visitor's way from the login to the logout. It checks each answer, and notes wrong ones in the site's tally. */
export class Visit {
  readonly #site: Site;
  readonly #number: number;
  readonly #thinkMs: number;
  readonly #user: string;
  readonly #browser: Browser;

  /** @param thinkMs - the longest pause between two clicks */
  constructor(site: Site, number: number, thinkMs: number) {
    this.#site = site;
    this.#number = number;
    this.#thinkMs = thinkMs;
    this.#user = `visitor-${number}`;
    this.#browser = new Browser(site, this.#user, number);
  }

  async play(): Promise<void> {
    try {
      const { user } = await this.#browser.submit(`/login/${this.#user}`);
      this.#expect(user === this.#user, 'missed login');
      for (let count = 1; count <= FORMS; count += 1) {
        await this.#browser.listen();
        await delay(Math.random() * this.#thinkMs);
        await this.#sendForm(`${count}`);
        if (count % 3 === 0) await this.#sendMessage(`${this.#user}:${count}`);
      }
      if (this.#number % ADMIN_EVERY === 0) await this.#toggleSetting();
      await this.#logOut();
      this.#site.tally.visits += 1;
    } catch (error) {
      if (!(error instanceof RequestFailed)) throw error;
    } finally {
      this.#browser.close();
    }
  }

  async #sendForm(value: string): Promise<void> {
    const browser = this.#browser;
    const [, page] = await Promise.all([
      browser.get('/slow-read/0'),
      browser.submitBesidePage(`/form/${value}`),
    ]);
    this.#expect(page.saved === value, 'overtaken save');
    this.#expect((await browser.page()).saved === value, 'undone change');
  }

  async #sendMessage(text: string): Promise<void> {
    const browser = this.#browser;
    const [misses] = await Promise.all([
      browser.get(`/publish/${text}`).then(() => browser.misses(text)),
      this.#site.takesJobs() ? browser.get(`/call/${text}`) : null,
    ]);
    this.#expect(!misses, 'lost message');
  }

  /** The third value repeats the first, as real settings do. */
  async #toggleSetting(): Promise<void> {
    for (const value of ['on', 'off', 'on']) {
      await this.#browser.get(`/flush/${this.#user}=${value}`);
      this.#expect((await this.#browser.get(`/setting/${this.#user}`)) === value, 'old setting');
    }
  }

  /** Tries the cookie on every replica afterwards. A frozen one answers as soon as it runs again, before it has caught up. */
  async #logOut(): Promise<void> {
    const browser = this.#browser;
    const beside = this.#number % 2 === 0 ? 'read' : 'save';
    const [, first] = await Promise.all([
      browser.get(`/slow-${beside}/0`),
      browser.submit('/logout/0'),
    ]);
    const { replicas } = this.#site;
    const wasFrozen = replicas.map(({ isSick }) => isSick);
    const later = await Promise.all(replicas.map((replica) => browser.page(replica)));
    const at = [...later, first].findIndex(({ user }) => user !== undefined);
    if (at === -1) return;
    const replica = wasFrozen[at] === true ? 'the frozen replica' : 'a healthy replica';
    this.#site.tally.note(
      `undone logout, beside a ${beside}`,
      `${replica} served a session after its logout`,
    );
  }

  #expect(isRight: boolean, fault: Fault): void {
    if (!isRight) this.#site.tally.note(fault);
  }
}
