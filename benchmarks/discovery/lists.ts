/** What each gateway lists, and since when. */
export class Lists {
  readonly #latest: { readonly text: string; readonly since: number }[];

  constructor(gateways: number) {
    this.#latest = Array.from({ length: gateways }, () => ({ text: '', since: -Infinity }));
  }

  note(gateway: number, ports: readonly number[], at: number): void {
    const text = textOf(ports);
    if (text !== this.#latest[gateway]?.text) this.#latest[gateway] = { text, since: at };
  }

  /** @returns since when every gateway has listed exactly these backends, or null if one does not */
  rightSince(ports: readonly number[]): number | null {
    const text = textOf(ports);
    if (this.#latest.some((list) => list.text !== text)) return null;
    return Math.max(...this.#latest.map(({ since }) => since));
  }

  toString(): string {
    return this.#latest.map(({ text }) => `[${text}]`).join(' and ');
  }
}

function textOf(ports: readonly number[]): string {
  return ports.toSorted((a, b) => a - b).join(' ');
}
