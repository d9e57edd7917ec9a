import type { ReadingRules } from '../runtime/index.ts';
import { FILE_STREAMS } from '../runtime/index.ts';
import type { Uses } from '../memberlist/index.ts';
import type { WarnContext } from './warnings.ts';

/*
 * The member writes the key file and the peers file itself, with a mode that gives only their owner access. A volume
 * with fixed modes, such as SMB, ignores that mode. The next start would then refuse the file, because every user can
 * write to it. So the member warns after writing, unless the user has said that the volume is trusted.
 */

/** How to read the key file or the peers file. */
export function ownFileRules({ delegates }: Uses<'delegates'>): ReadingRules {
  return { ownFile: { isVolumeTrusted: delegates.isVolumeTrusted === true } };
}

/** Warns if a file that the member has just written is not private, unless the user accepts its volume. */
export function checkVolume(
  { delegates, ports, warn }: Uses<'delegates' | 'ports'> & WarnContext,
  kind: 'key' | 'peers',
  path: string,
  shownPath: string = path,
): void {
  if (delegates.isVolumeTrusted === true) return;
  ports.files[FILE_STREAMS]?.volume?.exposure(path).then(
    (exposure) => {
      if (exposure !== null) warn.volumeExposes(kind, shownPath, exposure);
    },
    // The file has been removed since it was written. If the fault persists, the next write or read reports it.
    () => undefined,
  );
}
