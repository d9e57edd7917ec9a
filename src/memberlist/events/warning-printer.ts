import type { WarningThrottle } from '../../runtime/index.ts';
import { failureText } from '../../runtime/index.ts';
import type { Ports } from '../config/ports.ts';
import type { Warning, WarningTraits } from '../warner.ts';
import { meaningOf } from '../warner.ts';

interface Context {
  readonly ports: Ports;
  readonly throttle: WarningThrottle;
}

/**
 * Prints the warnings that nobody would otherwise see. Nothing is printed if the node has a logger. Nor is anything
 * printed while the node has listeners for warnings, unless one of them has failed.
 */
export class WarningPrinter {
  readonly #context: Context;
  readonly #isHeard: () => boolean;
  /**
   * The latest warnings that were not printed, because listeners got them. They are printed if a listener then fails,
   * which an async one may do much later.
   */
  readonly #held: (Warning & WarningTraits & { readonly at: number })[] = [];
  #hasListenerFailed = false;

  constructor(context: Context, isHeard: () => boolean) {
    this.#context = context;
    this.#isHeard = isHeard;
  }

  printIfUnheard(warning: Warning, traits: WarningTraits): void {
    const { clock, hasLogger } = this.#context.ports;
    if (hasLogger) return;
    const latest = { ...warning, ...traits, at: clock.now() };
    if (warning.fields['hook'] === 'on warning') {
      this.#hasListenerFailed = true;
      for (const held of this.#held.splice(0)) if (latest.at - held.at < HELD_MS) this.#print(held);
    }
    if (this.#hasListenerFailed || !this.#isHeard()) this.#print(latest);
    else if (this.#held.push(latest) > MAX_HELD) this.#held.shift();
  }

  #print({ code, message, fields, isFailure = false }: Warning & WarningTraits): void {
    const { ports, throttle } = this.#context;
    if (isFailure) ports.printWarning(code, message, failureText(fields));
    else if (throttle.isDue(`printed ${code}`, meaningOf(message)))
      ports.printWarning(code, message);
  }
}

const HELD_MS = 60_000;
const MAX_HELD = 16;
