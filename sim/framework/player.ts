import { EXPERIMENTS } from '../experiments/index.ts';
import { InputError } from '../../testkit/report/command.ts';
import type { PlayAnswer, PlayOrder, PlayWord } from './players.ts';
import { PROGRESS_EACH_MS } from './players.ts';
import { throttled } from './progress.ts';

/** A worker process for experiment runs. It exits with its parent. */

async function play({ experiment, input }: PlayOrder): Promise<PlayAnswer> {
  try {
    const found = EXPERIMENTS.find(({ name }) => name === experiment);
    if (found === undefined) throw new Error(`unknown experiment ${experiment}`);
    const onProgress = throttled(PROGRESS_EACH_MS, (share, what) => {
      say({ share, what });
    });
    return { outcome: await found.play(input, onProgress) };
  } catch (error) {
    if (error instanceof InputError) return { refusal: error.message };
    return { error: error instanceof Error ? (error.stack ?? error.message) : String(error) };
  }
}

/** A busy worker cannot see the disconnect event, so it exits when a send to its parent fails. */
function say(word: PlayAnswer | PlayWord): void {
  if (!process.connected) process.exit();
  process.send?.(word, undefined, undefined, (error) => {
    if (error !== null) process.exit();
  });
}

process.on('message', (order: PlayOrder) => {
  void play(order).then(say);
});
process.on('disconnect', () => process.exit());
