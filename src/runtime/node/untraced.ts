/*
 * A node finds members by dialling ports and looking up names that mostly have none. OpenTelemetry's instrumentations of
 * `net` and `dns` would record each such try as a failed trace. The tries begin before the application can call
 * `instrument()`, and `@opentelemetry/api` may not be installed. So this file uses the two global symbols by which the
 * copies of OpenTelemetry's own packages find each other.
 */

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

interface ContextManager {
  active(): Context;
  with<Result>(context: Context, run: () => Result): Result;
}

const API = Symbol.for('opentelemetry.js.api.1');
const SUPPRESS = Symbol.for('OpenTelemetry SDK Context Key SUPPRESS_TRACING');

/**
 * Runs a function while OpenTelemetry starts no spans. That ends when it returns, because a socket's events inherit the
 * context, and can lead to the application's code, such as the listener of an `AbortSignal`.
 */
export function untraced<Result>(run: () => Result): Result {
  const manager = (globalThis as { [API]?: { context?: ContextManager } })[API]?.context;
  if (manager === undefined) return run();
  let isRunning = true;
  const muted = (context: Context): Context => {
    if (!isRunning) return context;
    return {
      getValue: (key) => (isRunning && key === SUPPRESS) || context.getValue(key),
      setValue: (key, value) => muted(context.setValue(key, value)),
      deleteValue: (key) => muted(context.deleteValue(key)),
    };
  };
  const active = manager.active();
  try {
    // A copy lacks the wrapper of an earlier call, so dials that follow from each other build no chain.
    return manager.with(muted(active.setValue(SUPPRESS, active.getValue(SUPPRESS))), run);
  } finally {
    isRunning = false;
  }
}
