/** What a suite gets. */
export interface Stage {
  /** A folder of its own. */
  readonly home: string;
  /** The folder of the whole run, with what was downloaded and built for it. */
  readonly shared: string;
  readonly isShort: boolean;
  /** Runs and reports one step. Text that `act` returns is shown. A failure ends the suite. */
  readonly step: (name: string, act: () => Promise<unknown>) => Promise<void>;
}
