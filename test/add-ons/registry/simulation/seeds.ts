import { seedsUpTo } from '../../../support/slow.ts';

/** `BALANCER_SEEDS=1000-1099` plays other seeds. Judge a change of the balancer on seeds that you have not tuned it to. */
export function seedsToPlay(count: number): number[] {
  const [first, last = first] = process.env['BALANCER_SEEDS']?.split('-').map(Number) ?? [];
  if (first === undefined) return seedsUpTo(count);
  return Array.from({ length: last! - first + 1 }, (_, at) => first + at);
}
