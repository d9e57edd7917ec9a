/**
 * Runs steps sequentially. Steps that finish synchronously do not grow the stack.
 *
 * @param step - starts a step and calls `next` when it ends, unless it is the last
 */
export function inTurn(step: (next: () => void) => void): void {
  let isRunning = false;
  let isDue = false;
  const next = (): void => {
    isDue = true;
    if (isRunning) return;
    isRunning = true;
    while (isDue) {
      isDue = false;
      step(next);
    }
    isRunning = false;
  };
  next();
}
