/** Tells the tables of changes that may affect whether this node is ready. */
export interface ReadinessDelegate {
  /** What is known of the seeds may have changed. */
  onSeeds(): void;
  /** The most urgent wait that an answer of the seeds could end (`cluster/join/seed-pauses.ts`), or null. */
  seedWait(): { readonly waitedMs: number; readonly leftMs: number } | null;
  /** Whether another member is ready on some network. `unread` if a state that may say so has yet to be merged. */
  readyMember(): 'known' | 'unread' | 'none';
  /** `Identity.nameHolder()` has changed. */
  onNameHolder(): void;
  /** A member does not accept this node yet, because it lists another process under its name. */
  onNameRefused(): void;
  /** `ReadinessEvidence.shutOut()` has changed. */
  onShutOut(): void;
  /** The cluster still lists an earlier process with this node's name and address as a member. */
  onPredecessor(): void;
  /** `Suspicions.silentMembers()` has changed. @param heard - the member that answers again, if that is the change */
  onSilence(heard?: string): void;
  /** This node has begun to suspect a member, even if it has not gossiped that. */
  onSuspect(): void;
  /** A member has answered a probe only by way of a helper. */
  onDetour(member: string, helper: string): void;
  /** A member has answered a probe only by stream, and neither it nor some others have then answered a packet. */
  onDeaf(answerer: string): void;
  /**
   * This node has learnt that other members had counted it as failed.
   *
   * @param witnesses - the members that are taken to have seen it fail: the one that declared this node dead or, if a
   * push/pull brought the news, all members that the peer lists as alive
   */
  onRejoin(witnesses: readonly string[]): void;
  /** A stall of the event loop has ended. */
  onStall(stallMs: number): void;
  /** A new process has taken the place of a member that neither left nor failed. */
  onReplaced(name: string): void;
  /** Whether a member has told the layer above that it leaves. It sends that news directly too, so it is rarely missed. */
  hasSaidLeave(name: string): boolean;
  /** Whether a member with this metadata has the layer above. Only such a one reads news, and is told that it counted as failed. */
  isCurrent(metadata: Uint8Array): boolean;
}
