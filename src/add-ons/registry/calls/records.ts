import type { Instance } from '../instances.ts';
import { InstanceRecord } from './instance-record.ts';

/** The records of the instances that one service's calls have considered. */
export class Records {
  readonly #byMember = new Map<string, InstanceRecord>();

  /** By the members' names. It includes instances that have lately left the list. */
  get all(): ReadonlyMap<string, InstanceRecord> {
    return this.#byMember;
  }

  of({ isFailing, member }: Instance): InstanceRecord {
    let record = this.#byMember.get(member);
    if (record === undefined) this.#byMember.set(member, (record = new InstanceRecord(!isFailing)));
    return record;
  }

  /**
   * Takes a new list. An instance that returns to it, or passes its check again, starts anew. One that has left is forgotten
   * at the first change of the list after its record has run empty, so deploys leave nothing behind.
   */
  review(list: readonly Instance[], nowMs: number): void {
    const listed = new Map(list.map((it) => [it.member, it]));
    for (const [member, record] of this.#byMember) {
      const isListed = listed.has(member);
      const isPassing = listed.get(member)?.isFailing === false;
      if ((isListed && !record.isListed) || (isPassing && !record.isPassing)) record.startAnew();
      record.isListed = isListed;
      record.isPassing = isPassing;
      if (isListed) continue;
      const { history, inFlight } = record;
      if (inFlight.tries.size === 0 && history.isEmpty(nowMs)) this.#byMember.delete(member);
      for (const attempt of inFlight.tries.list()) attempt.unlisted();
    }
  }
}
