import type { ReadingRules } from '../runtime/index.ts';
import { FILE_STREAMS } from '../runtime/index.ts';
import type { Uses } from './member-context.ts';

/*
 * The member writes the key file and the peers file itself, for its owner only. A volume with fixed modes, such as SMB,
 * ignores that, and the next start would refuse a file that every user can write to.
 */

/** How to read the key file or the peers file. */
export function ownFileRules({ delegates }: Uses<'delegates'>): ReadingRules {
  return { ownFile: { isVolumeTrusted: delegates.isVolumeTrusted === true } };
}

/** Warns if a file that the member has just written is not private, unless the user accepts its volume. */
export function checkVolume(
  { delegates, ports, warn }: Uses<'delegates' | 'ports' | 'warn'>,
  kind: 'key' | 'peers',
  path: string,
  shownPath: string = path,
): void {
  if (delegates.isVolumeTrusted === true) return;
  ports.files[FILE_STREAMS]?.volume?.exposure(path).then(
    (exposure) => {
      if (exposure !== null) warn.volumeExposes(kind, shownPath, exposure);
    },
    // The file has been removed since. The next write or read reports a lasting fault.
    () => undefined,
  );
}
