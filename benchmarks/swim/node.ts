/** The parent's interface to a member process, the same for both sides. */

/** Member configurations: our defaults, ours with swim's intervals, and swim's defaults. */
export const KINDS = ['ours', 'ours-fast', 'swim'] as const;
export type Kind = (typeof KINDS)[number];

/** A member's view, reported on every change. */
export interface View {
  /** Others that it counts as members, by name, with their metadata. */
  readonly members: Readonly<Record<string, string>>;
  /** Members that it has declared faulty, once per declaration. */
  readonly faulty: readonly string[];
}

/** A member's resource usage so far. */
export interface Cost {
  readonly packets: number;
  readonly bytes: number;
  readonly cpuMs: number;
}

/** A member in another process. */
export interface MemberNode {
  /** Host and port. */
  readonly name: string;
  /** The last reported view. */
  readonly view: View;
  /** Whether it has ever seen the named member with this metadata. */
  hasSeen(name: string, metadata: string): boolean;
  /** Starts the member, and joins the seed if there is one. */
  join(seed: string | null): void;
  setMetadata(text: string): void;
  /** Blocks its event loop for `durationMs`. */
  stall(durationMs: number): void;
  cost(): Promise<Cost>;
  /** Sends SIGKILL. */
  kill(): void;
}

/** A command from the parent. */
export type Order =
  | { readonly do: 'join'; readonly seed: string | null }
  | { readonly do: 'metadata'; readonly text: string }
  | { readonly do: 'stall'; readonly durationMs: number }
  | { readonly do: 'cost' };

/** A message to the parent. */
export type Told = { readonly name: string } | { readonly view: View } | { readonly cost: Cost };

/** Every member's initial metadata. */
export const FIRST_METADATA = 'first';
