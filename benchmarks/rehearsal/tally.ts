/** The ways in which a visitor sees something wrong, although its request succeeds. */
export const WRONG = [
  'lost session',
  'missed login',
  'overtaken save',
  'undone change',
  'undone logout, beside a read',
  'undone logout, beside a save',
  'old setting',
  'lost message',
] as const;

export const FAILED = ['failed request', 'crash'] as const;

export type Fault = (typeof WRONG)[number] | (typeof FAILED)[number];

/** What one side did during one event. */
export class Tally {
  readonly event: string;
  readonly faults: { readonly kind: Fault; readonly detail?: string | undefined }[] = [];
  readonly warnings: { readonly code: string; readonly message: string }[] = [];
  /** The time of each request to a healthy replica. */
  readonly requestsMs: number[] = [];
  readonly startsMs: number[] = [];
  readonly stopsMs: number[] = [];
  /** The visits that got to their end. */
  visits = 0;
  cpuMs = 0;
  /** The most resident memory that all processes had together. */
  peakBytes = 0;

  constructor(event: string) {
    this.event = event;
  }

  note(kind: Fault, detail?: string): void {
    this.faults.push({ kind, detail });
  }
}

/** The rehearsal of one side. All sides have the same events, in the same order. */
export interface Result {
  readonly side: string;
  readonly tallies: readonly Tally[];
}

export function faultCount(tallies: readonly Tally[], kinds: readonly Fault[]): number {
  return tallies.flatMap(({ faults }) => faults).filter(({ kind }) => kinds.includes(kind)).length;
}

export function warningCodes(tallies: readonly Tally[]): string[] {
  return [...new Set(tallies.flatMap(({ warnings }) => warnings.map(({ code }) => code)))].sort();
}

export function warningCount(tallies: readonly Tally[], code: string): number {
  return tallies.flatMap(({ warnings }) => warnings).filter((each) => each.code === code).length;
}
