import type { Channel, Network, Service, Table } from '../../../src/networkdb/index.ts';
import { json } from '../../../src/networkdb/index.ts';
import type { EventFields } from '../history/events.ts';
import { RETURN_MS } from '../history/events.ts';
import type { Caller } from './caller.ts';
import { outcomeOf } from './caller.ts';

/** Says that a member has set a key to a number. Each stay on a network has one key, whose number rises. */
interface Bulletin {
  readonly from: string;
  readonly key: string;
  readonly number: number;
}

const NAME = 'bulletins';
const TOPICS = ['left', 'right'] as const;

/** Announces writes with `afterWrites`, in messages, requests and replies. Each topic has a listener of its own. */
export class Bulletins {
  readonly #caller: Caller;
  readonly #network: Network;
  readonly #table: Table<number>;
  readonly #channel: Channel<Bulletin>;
  readonly #service: Service<Bulletin, Bulletin>;
  readonly #key: string;
  /** By member: until when its entries may be hidden, because it has failed. */
  readonly #hiddenUntil = new Map<string, number>();
  #number = 0;

  constructor(caller: Caller, network: Network, signal: AbortSignal) {
    this.#caller = caller;
    this.#network = network;
    this.#key = caller.nextLabel();
    caller.record({ kind: 'announcing', network: network.name, key: this.#key });
    this.#table = network.table(NAME, json<number>());
    this.#channel = network.channel(NAME, json<Bulletin>(), { afterWrites: true });
    this.#service = network.service(NAME, json<Bulletin>(), { afterWrites: true });
    for (const topic of TOPICS)
      this.#channel.subscribe(({ message }) => this.#check('message', message), {
        topics: [topic],
        local: true,
        signal,
      });
    const answer = (request: Bulletin): Bulletin => {
      this.#check('request', request);
      return this.#write();
    };
    this.#service.serve(answer, { signal });
    const joined = ({ name }: { readonly name: string }): void => {
      if (this.#hiddenUntil.has(name))
        this.#hiddenUntil.set(name, network.node.clock.now() + RETURN_MS);
    };
    caller.db.on('fail', ({ name }) => this.#hiddenUntil.set(name, Infinity), { signal });
    caller.db.on('join', joined, { signal });
  }

  /** @param draw - its bits choose the topics */
  announce(draw: number): void {
    for (let bit = 0; bit < 6; bit += 1) {
      const topic = TOPICS[((draw >> bit) & 1) as 0 | 1];
      void outcomeOf(this.#channel.publish(this.#write(), { topics: [topic] }));
    }
    const call = this.#service.callAny(this.#write(), { timeoutMs: 8_000 });
    void outcomeOf(call.then((reply) => this.#check('reply', reply)));
  }

  #write(): Bulletin {
    this.#table.set(this.#key, (this.#number += 1));
    return { from: this.#caller.db.name, key: this.#key, number: this.#number };
  }

  #check(by: EventFields['announced']['by'], { from, key, number }: Bulletin): void {
    const read = this.#table.get(key) ?? 0;
    const isHidden = this.#network.node.clock.now() <= (this.#hiddenUntil.get(from) ?? -Infinity);
    const isListed = this.#network.peers().includes(from) && !isHidden;
    this.#caller.record({
      kind: 'announced',
      network: this.#network.name,
      by,
      key,
      number,
      read,
      isListed,
    });
  }
}
