/*
 * Lets a procedure that waits for callbacks be written from top to bottom, as with `async` and `await`. A promise would
 * continue in a later microtask. A step continues inside the callback that it waited for, so nothing can change between
 * an acknowledgement and the step that relies on it.
 */

/** Starts some work, and calls `done` at most once: at once, or later. Without that call, the procedure never ends. */
type Start<T> = (done: (value: T) => void) => void;

/** A procedure with a result. Another procedure calls it with `yield*`, and other code with `runSteps()`. */
export type Steps<T> = Generator<Start<unknown>, T, unknown>;

/** Runs a procedure, at once up to its first wait. */
export function runSteps<T>(steps: Steps<T>, done: (result: T) => void): void {
  const resume = (value?: unknown): void => {
    const step = steps.next(value);
    if (step.done === true) done(step.value);
    else step.value(resume);
  };
  resume();
}

/** Waits for a callback. @returns its argument */
export function* wait<T = void>(start: Start<T>): Steps<T> {
  return (yield start) as T;
}

/** Starts some work for each item, and waits for all of it. @returns the results, in the order in which they came */
export function* waitForEach<Item, T>(
  items: readonly Item[],
  start: (item: Item, done: (value: T) => void) => void,
): Steps<T[]> {
  const results: T[] = [];
  if (items.length === 0) return results;
  yield (done) => {
    const collect = (value: T): void => {
      if (results.push(value) === items.length) done(undefined);
    };
    for (const item of items) start(item, collect);
  };
  return results;
}
