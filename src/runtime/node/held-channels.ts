import type { ChannelListener } from 'node:diagnostics_channel';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';

/**
 * Listens to diagnostics channels only while somebody needs that, because they carry the application's events too.
 *
 * @param listeners - by the name of the channel
 * @param onIdle - called when the last hold has ended
 * @returns the function that begins a hold. Call its result once, to end the hold
 */
export function heldChannels(
  listeners: Readonly<Record<string, ChannelListener>>,
  onIdle?: () => void,
): () => () => void {
  const all = Object.entries(listeners);
  let holds = 0;
  const release = (): void => {
    if ((holds -= 1) > 0) return;
    for (const [name, listener] of all) unsubscribe(name, listener);
    onIdle?.();
  };
  return () => {
    if ((holds += 1) === 1) for (const [name, listener] of all) subscribe(name, listener);
    return release;
  };
}
