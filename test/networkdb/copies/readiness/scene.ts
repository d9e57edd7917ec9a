import { failedLookup, staleAnswer } from '../../../../src/cluster/join/blockers.ts';
import { Standings } from '../../../../src/networkdb/copies/readiness/standings.ts';
import type { OwnAttachment } from '../../../../src/networkdb/replica/peers/attachments.ts';
import { LONE_MEMBER } from '../../../../src/networkdb/replica/peers/lone-member.ts';
import type { JoinResult } from '../../../../src/networkdb/replication/sync/join-sync.ts';
import type { BootstrapBlocker } from '../../../../src/cluster/index.ts';
import type { CopyChange, CopyState } from '../../../../src/networkdb/replica/copy-state.ts';
import { nextCopy } from '../../../../src/networkdb/replica/copy-state.ts';
import { SeededRandom, Waiters } from '../../../../src/runtime/index.ts';
import { VirtualClock } from '../../../../src/simulator/index.ts';
import { FileMarks } from '../../../../src/networkdb/replica/file-marks.ts';

export const CACHE_MS = 10_000;
export const SILENT: BootstrapBlocker = failedLookup('DNS is silent');
export const STALE: BootstrapBlocker = staleAnswer('members', false);

/** One node's standing on the network `n`, in a cluster that the test scripts event by event. */
export function scene() {
  const clock = new VirtualClock();
  const cluster = {
    /** The other members of the network. */
    members: new Map<string, 'ready' | 'joining'>(),
    failed: new Set<string>(),
    /** The members that have not said which networks they are on. */
    unknown: [] as string[],
    blockers: [] as BootstrapBlocker[],
    isSyncing: false,
    isNameHeld: false,
  };
  const did = {
    fetches: [] as { member: string; answer: (error: Error | null) => void }[],
    syncs: [] as (() => void)[],
    announcements: 0,
    logged: [] as string[],
  };
  const attachmentTo = (network: string) => ({
    network,
    copy: { name: 'joining', worth: 'none', mark: undefined, origin: {} } as CopyState,
    isSynced: false,
    isLeaving: false,
    hasMetPeers: false,
    joinTime: 1,
  });
  const own = attachmentTo('n');
  const parts = {
    state: {
      clock,
      localName: 'self',
      random: new SeededRandom(1),
      waiters: new Waiters(clock),
      options: { file: null, dnsCacheMs: CACHE_MS, silentSeeds: null, existingNetworks: [] },
      life: { death: null, assertOpen: () => undefined, after: clock.schedule.bind(clock) },
      logger: { info: ({ standing }: { standing: string }) => did.logged.push(standing) },
      warn: {
        readyAlone: () => undefined,
        stillJoining: () => undefined,
        stillJoiningNow: () => undefined,
      },
      networkClock: { increment: () => 1 },
      replica: {
        fileMarks: new FileMarks(),
        failureReports: {
          addresses: () => [],
          holders: () => [],
          leavers: () => [],
          names: () => [...cluster.failed],
        },
      },
      store: { sizeOf: () => 1, groupsOf: () => [] },
      // Each member's host is its name.
      nodes: {
        get: (host: string) => ({ address: { host, port: 1 }, metadata: new Uint8Array() }),
        names: () => [],
        isFailed: (name: string) => cluster.failed.has(name),
      },
      membership: {
        identity: {
          address: () => ({ host: '10.0.0.1', port: 1 }),
          nameHolder: () => (cluster.isNameHeld ? { host: '10.0.0.9', port: 1 } : null),
        },
        suspicions: LONE_MEMBER.suspicions,
        readiness: {
          ...LONE_MEMBER.readiness,
          bootstrapBlockers: () => cluster.blockers,
        },
      },
      attachments: {
        joined: () => own,
        held: () => own,
        hasReadyPeerOutside: () => false,
        peer: () => undefined,
        handingOver: () => [],
        holders: () => ['self', ...cluster.members.keys()],
        holderCount: () => 1 + cluster.members.size,
        isHolder: (_: string, name: string) => cluster.members.has(name),
        isReady: (_: string, name: string) => cluster.members.get(name) === 'ready',
        copyOf: () => own.copy,
        changeCopy: (it: typeof own, change: CopyChange) => (it.copy = nextCopy(it.copy, change)),
        standingChanged: () => undefined,
        stampOwn: () => undefined,
      },
    },
    bulkSync: {
      request: (
        member: string,
        _networks: unknown,
        _scope: unknown,
        answer: (error: Error | null) => void,
      ) => did.fetches.push({ member, answer }),
    },
    clusterGossip: { announceNetwork: () => (did.announcements += 1) },
    unknown: { mayBeOn: () => cluster.unknown },
    inbound: { isMerging: false },
    channels: { doubts: { becameReady: () => undefined } },
    rounds: {
      isSyncing: () => cluster.isSyncing,
      joinSync: (_: string, done: () => void) => did.syncs.push(done),
    },
  };
  const standings = new Standings(parts as unknown as ConstructorParameters<typeof Standings>[0]);
  const standing = standings.begin(own as unknown as OwnAttachment, false);
  return {
    clock,
    cluster,
    did,
    own,
    standings,
    standing,
    /** Ends a sync with all members. */
    sync(result: Partial<JoinResult> = {}): void {
      own.isSynced = true;
      standing.synced({
        asked: [],
        missed: [],
        silent: [],
        readySources: [],
        ...result,
      });
      standing.review();
    },
    /** Ends the latest request for tables. */
    answer(error: Error | null = null): void {
      did.fetches.at(-1)?.answer(error);
    },
    fail(member: string): void {
      cluster.members.delete(member);
      cluster.failed.add(member);
      standings.review();
    },
    joinAnother(): void {
      standings
        .begin({ ...attachmentTo('other'), isSynced: true } as unknown as OwnAttachment, false)
        .review();
    },
  };
}
