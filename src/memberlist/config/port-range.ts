import type { Rule, Validator } from '../../runtime/index.ts';
import { rule } from '../../runtime/index.ts';

/** A range of ports, with both ends. */
export interface PortRange {
  /** The first port. */
  readonly from: number;
  /** The last port; at most 255 above the first. */
  readonly to: number;
}

/** The most ports in a range. */
export const MAX_PORTS = 256;

export const portRangeRule: Rule<PortRange | null> = (given, path, validator) => {
  if (given === undefined || given === null) return null;
  const port: Rule<number> = (value, at) => {
    validator.integer(at, value, 1, 65_535);
    return value as number;
  };
  return rule.group<PortRange>({ from: port, to: port }, ({ from, to }) => {
    if (!validator.passed(`${path}.from`, `${path}.to`)) return;
    const text = `${path}.from or up to ${MAX_PORTS - 1} above it`;
    validator.check(to >= from && to - from < MAX_PORTS, `${path}.to`, to, text);
  })(given, path, validator);
};

/** Rejects `bindPort` and `advertisePort` beside `bindPorts`, because each worker binds a different port. */
export function checkNoFixedPort(
  options: { readonly bindPort?: unknown; readonly advertisePort?: unknown },
  validator: Validator,
): void {
  for (const name of ['bindPort', 'advertisePort'] as const) {
    const text = 'left out with bindPorts, because each worker takes another port';
    validator.check((options[name] ?? null) === null, name, options[name], text);
  }
}

/** The ports of a range, in order. */
export function portsOf({ from, to }: PortRange): number[] {
  return Array.from({ length: to - from + 1 }, (_, at) => from + at);
}
