import { toHex } from '../../codec/index.ts';
import type { Clock } from '../../runtime/index.ts';
import { excerpt, formatAddress, printable } from '../../runtime/index.ts';
import type { Uses } from '../../memberlist/index.ts';
import type { EventLine, NoteLine, WarningLine } from './lines.ts';

interface Entry {
  /** The entry's sequence number, which starts at 1 in each process and orders the entries of all lists. */
  readonly number: number;
  readonly at: number;
  /** The name of the event, or the code of a warning. */
  readonly kind: string;
  /** The member that the event is about, or the message of a warning. */
  readonly text: string;
  /** What a warning is about. */
  readonly about?: Pick<WarningLine, 'host' | 'path' | 'onNetwork' | 'option'>;
  /** What a recorded event is about, if that can change again and again. */
  readonly subject?: string | undefined;
  readonly process?: Pick<EventLine, 'process' | 'incarnation'>;
  readonly isOver?: (() => boolean) | undefined;
}

/**
 * A member's latest events, warnings and notes. A note is a warning that does not make the command `status` report a
 * problem. The three have separate lists, so that neither the events of a deploy nor notes can push a warning out.
 * The events that higher layers record have a fourth list.
 */
export class Journal {
  readonly #clock: Clock;
  readonly #events: Entry[] = [];
  #warnings: Entry[] = [];
  readonly #notes: Entry[] = [];
  readonly #recorded: Entry[] = [];
  #count = 0;
  /**
   * The number of the latest entry when another member last joined. A `WARN_ALONE` up to that number no longer applies.
   */
  #metAt = 0;

  constructor({ events, ports, table }: Uses<'events' | 'ports' | 'table'>) {
    const { listeners } = events;
    this.#clock = ports.clock;
    const keepEvent = (
      kind: string,
      name: string,
      incarnation: number,
      startId = table.get(name)?.startId,
    ): void => {
      const process = startId?.length ? { process: toHex(startId), incarnation } : {};
      this.#keep(this.#events, MAX_EVENTS, { kind, text: name, process });
    };
    for (const kind of ['join', 'suspect', 'fail', 'leave'] as const)
      listeners.on(kind, ({ name, incarnation }) => keepEvent(kind, name, incarnation));
    events.onRestart.add(({ name, incarnation }, former) => {
      keepEvent('fail', name, former.incarnation, former.startId);
      keepEvent('join', name, incarnation);
    });
    listeners.on('join', ({ isLocal }) => {
      if (!isLocal) this.#metAt = this.#count;
    });
    events.onWarning = ({ code, message, fields }, { isNote = false, isOver }) => {
      const { host, path, network, option } = { ...fields };
      this.#keep(isNote ? this.#notes : this.#warnings, MAX_WARNINGS, {
        kind: code,
        text: message,
        about: {
          host: textOf(host),
          path: textOf(path),
          onNetwork: textOf(network),
          option: textOf(option),
        },
        isOver,
      });
    };
    listeners.on('nameConflict', ({ existing, claimed }) => {
      const text = `the name ${existing.name} is used by both ${formatAddress(existing)} and ${formatAddress(claimed)}`;
      this.#keep(this.#warnings, MAX_WARNINGS, { kind: 'NAME_CONFLICT', text: printable(text) });
    });
  }

  /**
   * Records an event of a higher layer. Whatever is noisy makes room itself: a subject keeps only its latest few events,
   * and a full list drops the oldest event of its commonest kind.
   */
  record(kind: string, text: string, subject?: string): void {
    const list = this.#recorded;
    const ofSubject = subject === undefined ? [] : list.filter((it) => it.subject === subject);
    if (ofSubject.length >= MAX_OF_SUBJECT) list.splice(list.indexOf(ofSubject[0] as Entry), 1);
    else if (list.length >= MAX_RECORDED) list.splice(oldestOfCommonestKind(list), 1);
    this.#keep(list, MAX_RECORDED, {
      kind: excerpt(kind),
      text: excerpt(text, MAX_TEXT_LENGTH),
      subject,
    });
  }

  /** The warnings, oldest first, as lines of a status. */
  warnings(): WarningLine[] {
    const now = this.#clock.now();
    return this.#warnings.map(({ number, at, kind, text, about }) => {
      const line = { warning: kind, message: text, agoMs: Math.round(now - at), ...about };
      return kind === 'WARN_ALONE' && number <= this.#metAt ? { ...line, isOver: true } : line;
    });
  }

  /** The notes that may still apply, oldest first. */
  notes(): NoteLine[] {
    const now = this.#clock.now();
    const open = this.#notes.filter(({ isOver }) => isOver?.() !== true);
    return open.map(({ at, kind, text }) => ({
      note: kind,
      message: text,
      agoMs: Math.round(now - at),
    }));
  }

  /**
   * Drops the recent warnings about traffic from a host with a wrong key, label or wire, once that traffic has proved
   * harmless. Either the command-line tool has said that the traffic was its own, or the sender was probably a member
   * whose rotated key we did not have yet.
   */
  excuse(host: string): void {
    const since = this.#clock.now() - EXCUSED_MS;
    this.#warnings = this.#warnings.filter(({ at, kind, about }) => {
      return kind !== 'WARN_FOREIGN_TRAFFIC' || about?.host !== host || at < since;
    });
  }

  /** Events, warnings and notes, oldest first. */
  all(): EventLine[] {
    const now = this.#clock.now();
    const lineOf = ({ number, at, kind, text, process }: Entry): EventLine => ({
      number,
      kind,
      text,
      agoMs: Math.round(now - at),
      ...process,
    });
    return [
      ...[...this.#events, ...this.#warnings, ...this.#notes].map(lineOf),
      ...this.#recorded.map((entry) => ({ ...lineOf(entry), subject: entry.subject ?? '' })),
    ].sort((a, b) => a.number - b.number);
  }

  #keep(list: Entry[], max: number, entry: Omit<Entry, 'number' | 'at'>): void {
    this.#count += 1;
    list.push({ number: this.#count, at: this.#clock.now(), ...entry });
    if (list.length > max) list.shift();
  }
}

function oldestOfCommonestKind(list: readonly Entry[]): number {
  const counts = new Map<string, number>();
  for (const { kind } of list) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  const most = Math.max(...counts.values());
  return list.findIndex(({ kind }) => counts.get(kind) === most);
}

/** How far back `excuse()` reaches. A command tries one seed for no longer than this. */
const EXCUSED_MS = 10_000;
const textOf = (field: unknown): string | undefined =>
  typeof field === 'string' ? field : undefined;

const MAX_EVENTS = 100;
const MAX_WARNINGS = 32;
const MAX_RECORDED = 200;
const MAX_OF_SUBJECT = 10;
const MAX_TEXT_LENGTH = 1_000;
