import type { Client, Payload, Place } from './client.ts';
import { Batch, Mesh } from './mesh.ts';

/*
 * The floor: the workloads on a bare mesh, with JSON and our batching. No library without a server can be much
 * cheaper in Node, so it shows which part of a cost is ours.
 */

const [MESSAGE, WRITE, ONLINE, CALL, REPLY] = [0, 1, 2, 3, 4];
const COLLECT_MS = 15;

type Hear = (payload: Payload) => void;

/** A process of the floor. */
export async function openFloor({ index, size }: Place): Promise<Client> {
  const [toAll, toOne] = [new Batch(), new Batch()];
  const listeners = new Map<string, Hear>();
  const entries = new Map<string, unknown>();
  const users = new Map<string, unknown>();
  const replies = new Map<string, (reply: unknown) => void>();
  let onOnline = (): void => undefined;
  let [callCount, wroteAt, isSendDue, isCollecting] = [0, -Infinity, false, false];

  const noteUser = (id: string, state: unknown): void => {
    if (state === null) users.delete(id);
    else users.set(id, state);
    onOnline();
  };
  const mesh: Mesh = new Mesh(index, (from, kind, name, text) => {
    const value = JSON.parse(text) as Payload;
    if (kind === MESSAGE) listeners.get(name)?.(value);
    else if (kind === ONLINE) noteUser(name, value);
    else if (kind === REPLY) replies.get(name)?.(value);
    else if (kind === CALL) mesh.send(from, toOne.add(REPLY, name, JSON.stringify(value)).take());
    else {
      entries.set(name, value);
      listeners.get(name.slice(0, name.indexOf('/')))?.(value);
    }
  });

  const send = (): void => mesh.sendToAll(toAll.take());
  const sendAfterTurn = (): void => {
    if (isSendDue) return;
    isSendDue = true;
    setImmediate(() => {
      isSendDue = false;
      send();
    });
  };
  const add = (kind: number, name: string, value: unknown): void => {
    if (toAll.add(kind, name, JSON.stringify(value)).isFull) send();
  };
  /** The first write after a pause leaves at once, and those that follow are collected. */
  const write = (kind: number, name: string, value: unknown): void => {
    add(kind, name, value);
    if (isCollecting) return;
    const waitMs = wroteAt + COLLECT_MS - performance.now();
    wroteAt = performance.now() + Math.max(0, waitMs);
    if (waitMs <= 0) return sendAfterTurn();
    isCollecting = true;
    setTimeout(() => {
      isCollecting = false;
      send();
    }, waitMs);
  };
  /** @param ask - sends a call of the given name */
  const untilReplies = (count: number, ask: (name: string) => void): Promise<unknown> =>
    new Promise((resolve) => {
      const name = `${(callCount += 1)}`;
      let left = count;
      replies.set(name, (reply) => {
        if ((left -= 1) > 0) return;
        replies.delete(name);
        resolve(reply);
      });
      ask(name);
    });
  const listen = (name: string, hear: Hear): Promise<void> => {
    listeners.set(name, hear);
    return Promise.resolve();
  };
  const setEntry = (name: string, payload: Payload): void => {
    entries.set(name, payload);
    write(WRITE, name, payload);
  };
  const setUser = (id: string, state: object | null): void => {
    write(ONLINE, id, state);
    noteUser(id, state);
  };

  return {
    port: await mesh.listen(),
    ready: (ports) => mesh.dial(ports),
    writer: (table) => Promise.resolve((key, payload) => setEntry(`${table}/${key}`, payload)),
    confirmedWriter: (table) =>
      Promise.resolve((key, payload) => {
        setEntry(`${table}/${key}`, payload);
        return untilReplies(size - 1, (name) => mesh.sendToAll(toAll.add(CALL, name, '0').take()));
      }),
    follow: listen,
    publisher: () => (channel, payload) => {
      add(MESSAGE, channel, payload);
      sendAfterTurn();
    },
    subscribe: (channel, _routing, hear) => listen(channel, hear),
    online: (onChange) => {
      onOnline = onChange;
      const track = (id: string): (() => void) => {
        setUser(id, { page: '/' });
        return () => setUser(id, null);
      };
      return Promise.resolve({ track, count: () => users.size });
    },
    serve: () => Promise.resolve(),
    call: (payload) =>
      untilReplies(1, (name) =>
        mesh.send(1, toOne.add(CALL, name, JSON.stringify(payload)).take()),
      ),
  };
}
