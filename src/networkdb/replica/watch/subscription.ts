import type { Place } from '../../../memberlist/index.ts';
import type { LogFields } from '../../../runtime/index.ts';
import { GossipError, guarded } from '../../../runtime/index.ts';
import { checkArgument, FUNCTION } from '../../arguments.ts';
import type { Uses } from '../context.ts';
import type { Watch } from './watch.ts';

/** A listener's subscription to a channel or a table. It ends when it is closed, its `signal` aborts, or the node closes. */
export interface Subscription extends Disposable, AsyncDisposable {
  /**
   * Resolves when the listener is sure to get what happens from then on. Only a channel with `route: 'watchers'` needs
   * time for that, and rejects with `ERR_CLOSED` if the node closes first. It does not wait for a table's existing entries.
   */
  readonly ready: Promise<void>;
  /** Stops calling the listener, at once. Never throws, and may be called twice. */
  close(): void;
}

/** What is subscribed to. */
export interface Subscribed<T> {
  readonly place: Place;
  readonly watch: () => Watch<T> & { readonly ready?: Promise<void> };
  /** Whether a new watch can take the place of one that has overflowed. A table's would repeat its entries. */
  readonly resumes: boolean;
  /** Whether an item says that the watch has overflowed and started over, so that the warning is due. */
  readonly showsOverflow?: ((item: T) => boolean) | undefined;
  /** The warning for a watch that has overflowed. */
  readonly overflow: () => { readonly text: string; readonly fields: LogFields };
}

/** Reads a watch, and passes each item to a listener. Nothing waits for the listener, so it holds up no sender. */
export function subscribe<T>(
  { failures, warn }: Uses<'failures' | 'warn'>,
  source: Subscribed<T>,
  listener: (item: T) => unknown,
  signal: AbortSignal | undefined,
): Subscription {
  checkArgument('subscribe', 'listener', listener, FUNCTION);
  const call = guarded(listener, (error) =>
    failures.callbackThrew('subscribe', error, source.place),
  );
  let watch = source.watch();
  let isClosed = false;
  const isOver = (): boolean => isClosed || signal?.aborted === true;
  const warnOfOverflow = (): void => {
    const { text, fields } = source.overflow();
    warn.featureLimit(text, fields);
  };
  const read = async (): Promise<void> => {
    try {
      for await (const item of watch) {
        if (source.showsOverflow?.(item) === true) warnOfOverflow();
        if (!isOver()) call(item);
      }
    } catch (error) {
      if (isOver() || !(error instanceof GossipError)) return;
      warnOfOverflow();
      if (!source.resumes || isOver()) return;
      watch = source.watch();
      return read();
    }
  };
  // Opening a new watch fails if the node has left meanwhile. No more messages would come then.
  read().catch(() => undefined);
  const close = (): void => {
    isClosed = true;
    void watch.return();
  };
  return {
    ready: watch.ready ?? Promise.resolve(),
    close,
    [Symbol.dispose]: close,
    [Symbol.asyncDispose]: () => {
      close();
      return Promise.resolve();
    },
  };
}
