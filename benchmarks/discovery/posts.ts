/** The POSTs that backends have worked on. */
export class Posts {
  /** For each POST, the ports of the backends that ran it. */
  readonly #runs = new Map<string, number[]>();

  note(post: string, port: number): void {
    this.#runs.set(post, [...(this.#runs.get(post) ?? []), port]);
  }

  /** Starts a new count. @returns how many ran more than once, and the busiest backend's share of all runs */
  take(): { readonly twice: number; readonly busiestPercent: number } {
    const runs = [...this.#runs.values()];
    this.#runs.clear();
    const all = runs.flat();
    const counts = [...new Set(all)].map((port) => all.filter((other) => other === port).length);
    return {
      twice: runs.filter((ports) => ports.length > 1).length,
      busiestPercent: Math.round((100 * Math.max(0, ...counts)) / all.length),
    };
  }
}
