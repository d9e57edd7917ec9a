/*
 * A run puts its process id in the names of external resources, so that a later run can find the
 * leftovers of a killed one.
 */

const PREFIX = 'ndb';

let made = 0;

/** Returns a short ASCII name that is unique across concurrent runs. */
export function markedName(): string {
  made += 1;
  return `${PREFIX}${process.pid}-${made}`;
}

/** Whether a name was made by a run that is over. */
export function isLeftover(name: string): boolean {
  const pid = new RegExp(`^${PREFIX}(\\d+)-`).exec(name)?.[1];
  return pid !== undefined && !isRunning(Number(pid));
}

function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
