/*
 * Cleanup steps run in reverse order. A failing step does not stop the others.
 */

/** Cleanup steps that each run once. */
export class UndoList {
  readonly #steps: (() => unknown)[] = [];

  add(undo: () => unknown): void {
    this.#steps.push(undo);
  }

  /** Runs all steps. @returns their errors */
  async run(): Promise<Error[]> {
    const errors: Error[] = [];
    for (let undo = this.#steps.pop(); undo !== undefined; undo = this.#steps.pop()) {
      try {
        await undo();
      } catch (error) {
        errors.push(error instanceof Error ? error : new Error(String(error)));
      }
    }
    return errors;
  }
}
