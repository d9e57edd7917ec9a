import type { StatusRows } from '../../networkdb/index.ts';
import { byteSize } from '../../runtime/index.ts';
import type { Survey } from './surveyed.ts';
import { answeredOf } from './surveyed.ts';

/** The size of the tables at the member that holds the most; null if no member reports one. */
export function tablesSizeOf(survey: Survey): StatusRows['size'] | null {
  const sizes = answeredOf(survey).flatMap(({ status }) => status.size ?? []);
  return sizes.sort((a, b) => b.bytes - a.bytes)[0] ?? null;
}

/** Such as `3.1 MB (shop/carts 3.0 MB, shop/flags 412 B)`. */
export function describeSize({ bytes, largest }: StatusRows['size']): string {
  const tables = largest.map((one) => `${one.network}/${one.table} ${byteSize(one.bytes)}`);
  return byteSize(bytes) + (tables.length === 0 ? '' : ` (${tables.join(', ')})`);
}
