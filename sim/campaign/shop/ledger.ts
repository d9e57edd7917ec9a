/** A call that sets a flag, or deletes it. */
export interface Put {
  readonly value: string | undefined;
  /** Who made it and when, for a report. */
  readonly text: string;
  isConfirmed: boolean;
}

/** The calls that wrote flags, in their order. */
export class Ledger {
  readonly #puts = new Map<string, Put[]>();

  add(flag: string, put: Put): void {
    this.#puts.set(flag, [...(this.#puts.get(flag) ?? []), put]);
  }

  /** Returns the last confirmed call, if the flag's final value comes neither from it nor from a later call. */
  lost(flag: string, value: string | undefined): Put | undefined {
    const puts = this.#puts.get(flag) ?? [];
    const at = puts.findLastIndex(({ isConfirmed }) => isConfirmed);
    return at < 0 || puts.slice(at).some((put) => put.value === value) ? undefined : puts[at];
  }
}
