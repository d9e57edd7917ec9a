import type { AliveMessage, DeadMessage, PushPullNode, SuspectMessage } from '../../codec/index.ts';
import type { Address } from '../../runtime/index.ts';
import { isReachableHost, sameAddress } from '../../runtime/index.ts';
import { isSaneVersionVector } from '../config/compatibility.ts';
import { aliveClaim, callHook, peerPort, probeIntervalMs } from '../member-context.ts';
import { expectedConfirmations, suspicionMinMs } from '../members/formulas.ts';
import type { Member, MemberFacts } from '../members/member.ts';
import { claimedFacts, isGone, MemberRecord, sameBytes, toMember } from '../members/member.ts';
import { usesRingRelay } from '../members/neighbours.ts';
import {
  HIGH_INCARNATION,
  judgeAlive,
  refutingIncarnation,
  matchesRecord,
} from '../members/precedence.ts';
import { FalsePositiveGuard } from './false-positives.ts';
import { echoNewcomer, spreadClaim, spreadNewcomer } from './broadcast-claim.ts';
import { Suspicion } from './suspicion.ts';
import type { SpreadContext } from './broadcast-claim.ts';

/** Callbacks from the claim handler to other components. */
export interface ClaimHooks {
  /** Pings an endpoint directly and tells `done` whether it answered under that name. */
  readonly verifyEndpoint: (
    node: { readonly name: string; readonly endpoint: Address },
    done: (answers: boolean) => void,
  ) => void;
  /**
   * Sends a suspect the suspicion and a ping. Calls `answered` if the ack arrives in time.
   * The returned function cancels the wait.
   */
  readonly pingSuspect: (record: MemberRecord, answered: () => void) => () => void;
  /** Whether a member that is not answering a probe also refuses our connections. */
  readonly isRefusing: (record: MemberRecord) => boolean;
  /** Sends a claim directly to the process that it contradicts. */
  readonly sendDirect: (claim: AliveMessage, to: Address) => void;
  /** Signals that a new claim is queued for gossip. */
  readonly nudge: () => void;
  /** Signals that a newcomer announcement is queued. */
  readonly nudgeNewcomers: () => void;
}

/**
 * The origin of a claim received by push/pull, which decides how a newcomer is announced:
 * - `exchange`: a peer that may be the only one to know the newcomer
 * - `newcomer`: the newcomer itself
 * - `known`: a peer whose neighbours already have the claim, so we do not relay it
 */
export type ExchangePath = 'exchange' | 'newcomer' | 'known';

/** Returns the origin of the push/pull record with the given name. */
export type PathOf = (name: string) => ExchangePath;

/** The default, for an exchange with a peer that we know nothing about. */
export const asExchange: PathOf = () => 'exchange';

/** The origin of any claim. For a packet, this is the sender's address. */
type ClaimPath = Address | ExchangePath;

/**
 * Applies claims about nodes to the table.
 *
 * Every rule runs to its end without interleaving: state first, then broadcast, then events. Rules
 * never trust a claim about the local node: they refute it.
 *
 * @remarks SWIM section 4.2 (suspicion and incarnations); memberlist aliveNode, suspectNode, deadNode
 */
export class ClaimHandler {
  readonly #context: SpreadContext;
  readonly #hooks: ClaimHooks;
  readonly #suspicions = new Map<string, Suspicion>();
  /** Names whose old endpoint is being pinged. Bounded by the table's size. */
  readonly #verifying = new Set<string>();
  readonly #falsePositives: FalsePositiveGuard;
  #isLeaving = false;

  constructor(context: SpreadContext, hooks: ClaimHooks) {
    this.#context = context;
    this.#hooks = hooks;
    this.#falsePositives = new FalsePositiveGuard(context);
  }

  /** Whether the local node has announced that it is leaving. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /**
   * Announces the local node with the next incarnation.
   *
   * @param metadata - the local node's new metadata
   * @param finished - called once the announcement has been gossiped often enough, or was replaced
   */
  announce(metadata: Uint8Array, finished?: () => void): void {
    const { local, table, events } = this.#context;
    const isFirst = table.get(local.name) === undefined;
    const hasChanged = !sameBytes(local.metadata, metadata);
    local.amend({ metadata });
    local.incarnation = refutingIncarnation(local.incarnation, 0) ?? local.incarnation;
    if (isFirst) {
      local.enter(local.state, this.#context.ports.clock.now());
      table.insert(local);
    }
    table.changed(local);
    this.#spread(aliveClaim(local), finished);
    if (isFirst) this.#spreadNewcomer(aliveClaim(local), 'newcomer');
    if (isFirst) events.joined(local);
    else if (hasChanged) events.updated(local);
  }

  /**
   * Applies an alive claim.
   *
   * @param path - the packet's source address, or the kind of exchange that carried the claim
   */
  alive(incoming: AliveMessage, path: ClaimPath = 'exchange'): void {
    const { table, config, counters, local } = this.#context;
    const known = table.get(incoming.node);
    if (known !== undefined && this.#isStale(known, incoming)) {
      if (typeof path === 'object') this.#onDuplicate(known, incoming, path);
      return;
    }
    const port = peerPort(this.#context, incoming.port);
    const claim = port === incoming.port ? incoming : { ...incoming, port };
    const facts = claimedFacts(claim, port);
    const endpoint = facts?.address ?? null;
    const isUsable =
      facts !== null &&
      endpoint !== null &&
      isReachableHost(endpoint.host) &&
      isSaneVersionVector(claim.versions) &&
      claim.metadata.length <= config.limits.maxMetadataBytes;
    if (!isUsable) {
      counters.add('claims.refused.malformed');
      return this.#logIgnored(claim, endpoint, 'malformed');
    }
    if (claim.incarnation > HIGH_INCARNATION) counters.add('claims.highIncarnation');
    if (!this.#isAdmitted(claim, endpoint)) {
      counters.add('claims.refused.admission');
      return this.#logIgnored(claim, endpoint, 'not admitted');
    }
    const record = table.get(claim.node);
    if (record === undefined) return this.#aliveUnknown(claim, facts, path);
    if (record === local) return this.#aliveOurselves(claim, endpoint, path);
    switch (judgeAlive(record, claim, endpoint, this.#isReclaimable(record))) {
      case 'stale':
        // A duplicate that #isOldNews missed, because of large metadata or an admission hook.
        if (typeof path === 'object' && matchesRecord(record, claim, endpoint))
          this.#onDuplicate(record, incoming, path);
        return this.#keepNewestAddressForm(record, claim, endpoint);
      case 'accept':
      case 'replace':
        return this.#accept(record, claim, facts, path);
      case 'verify':
        return this.#verify(record, claim, facts, path);
      case 'conflict':
        return this.#reportConflict(record, claim, endpoint);
    }
  }

  /** Returns the members that suspect the named member. */
  accusersOf(name: string): readonly string[] {
    return this.#suspicions.get(name)?.accusers ?? [];
  }

  /** Applies a suspicion. */
  suspect(claim: SuspectMessage): void {
    const { table, local, config, counters, events, ports } = this.#context;
    const record = table.get(claim.node);
    if (record === undefined) return;
    if (claim.incarnation < record.incarnation) return this.#oldAccusation(record, claim.from);
    const known = this.#suspicions.get(claim.node);
    if (known !== undefined) {
      if (known.confirm(claim.from)) this.#spread(claim);
      return this.#addRefusal(record, claim);
    }
    if (record.state !== 'alive') return;
    if (record === local) return this.#refute(claim.incarnation);
    record.incarnation = claim.incarnation;
    record.enter('suspect', ports.clock.now());
    table.changed(record);
    const memberCount = table.size;
    const { mult, maxTimeoutMult } = config.suspicion;
    const baseMs = suspicionMinMs({ mult, memberCount, probeIntervalMs: probeIntervalMs(config) });
    const minMs = baseMs * this.#falsePositives.timeoutMultiplier(record);
    const maxMs = minMs * maxTimeoutMult;
    const reminderMs =
      claim.from === local.name ? this.#falsePositives.reminderMs({ minMs, maxMs }) : null;
    const finalProbeMs = this.#falsePositives.finalProbeMs();
    const expected = expectedConfirmations(mult, memberCount);
    this.#suspicions.set(
      claim.node,
      new Suspicion(ports.clock, {
        from: claim.from,
        expected,
        minMs,
        maxMs,
        lostMs: () => this.#context.loopHealth.lostMs,
        ...(reminderMs === null || expected === 0
          ? {}
          : { reminder: { everyMs: reminderMs, run: () => this.#spread(claim) } }),
        ...(finalProbeMs === null
          ? {}
          : {
              finalProbe: {
                aheadMs: finalProbeMs,
                ask: (answered) => this.#hooks.pingSuspect(record, answered),
              },
            }),
        refusal: {
          leftMs:
            REFUTATION_SHARE *
            config.probe.timeoutMs *
            this.#falsePositives.timeoutMultiplier(record),
          needsWitness: table.memberCount() > 2,
        },
        onExpire: (confirmations) => {
          if (confirmations < expected) counters.add('suspicions.unconfirmed');
          ports.logger.info({ node: claim.node, confirmations }, 'suspect did not refute');
          const { incarnation } = record;
          this.dead({ type: 'dead', incarnation, node: claim.node, from: local.name });
        },
      }),
    );
    counters.add('claims.suspect');
    ports.logger.info({ node: claim.node, from: claim.from }, 'member is suspect');
    this.#spread(claim);
    events.suspected(record);
    this.#addRefusal(record, claim);
  }

  /** Records that a member answered a direct or indirect probe. */
  answered(record: MemberRecord): void {
    this.#suspicions.get(record.name)?.answered();
  }

  /** If the suspect refuses our connections, adds this node as an accuser and shortens the suspicion. */
  #addRefusal(record: MemberRecord, { incarnation, from }: SuspectMessage): void {
    if (!this.#hooks.isRefusing(record)) return;
    const { name } = this.#context.local;
    const suspicion = this.#suspicions.get(record.name);
    if (from !== name && suspicion?.confirm(name) === true) {
      this.#spread({ type: 'suspect', incarnation, node: record.name, from: name });
    }
    suspicion?.refused();
  }

  /**
   * Applies a death or a leave.
   *
   * @param finished - for our own leave: called once it has been gossiped often enough
   */
  dead(claim: DeadMessage, finished?: () => void): void {
    const { table, local, counters, events, ports } = this.#context;
    const record = table.get(claim.node);
    if (record === undefined) return;
    if (claim.incarnation < record.incarnation) return this.#oldAccusation(record, claim.from);
    if (isGone(record)) return;
    if (record === local && !this.#isLeaving) return this.#refute(claim.incarnation);
    this.#endSuspicion(claim.node);
    record.incarnation = claim.incarnation;
    record.enter(claim.from === claim.node ? 'left' : 'dead', ports.clock.now());
    table.changed(record);
    counters.add('claims.dead');
    this.#spread(claim, finished);
    events.gone(record);
  }

  /**
   * Announces that the local node is leaving. Later claims about it are ignored.
   *
   * @param finished - called once the leave has been gossiped often enough
   */
  leave(finished: () => void): void {
    const { local } = this.#context;
    this.#isLeaving = true;
    const { incarnation, name } = local;
    this.dead({ type: 'dead', incarnation, node: name, from: name }, finished);
  }

  /**
   * Rejoins after a leave, with a higher incarnation.
   *
   * @param metadata - the local node's new metadata
   */
  rejoin(metadata: Uint8Array): void {
    const { local, ports, events } = this.#context;
    this.#isLeaving = false;
    local.enter('alive', ports.clock.now());
    this.announce(metadata);
    events.joined(local);
  }

  /**
   * Merges the records of a push/pull, in their order.
   *
   * A node that the peer considers dead is only suspected here, so that it can still refute.
   *
   * @param pathOf - gives each record's origin, which decides how it is relayed
   */
  merge(nodes: readonly PushPullNode[], pathOf: PathOf = asExchange): void {
    const from = this.#context.local.name;
    for (const node of nodes) {
      const { incarnation, name } = node;
      switch (node.state) {
        case 'alive':
          if (this.#isStale(this.#context.table.get(name), node, sameBytes)) continue;
          this.alive(asClaim(node), pathOf(name));
          break;
        case 'left':
          this.dead({ type: 'dead', incarnation, node: name, from: name });
          break;
        case 'suspect':
        case 'dead':
          this.suspect({ type: 'suspect', incarnation, node: name, from });
          break;
      }
    }
  }

  /** Gossips our record of a member, if it is alive. */
  spreadKnown(name: string): void {
    const record = this.#context.table.get(name);
    if (record?.state === 'alive') this.#spread(aliveClaim(record));
  }

  /** Stops every timer. */
  close(): void {
    for (const suspicion of this.#suspicions.values()) suspicion.cancel();
    this.#suspicions.clear();
  }

  /**
   * Fast path for the common case: the claim matches our record and its incarnation is not newer.
   * The decoder interns equal fields, so this compares references. A duplicate that is missed here
   * takes the slow path, with the same result.
   *
   * @param isSame - pass `sameBytes` to also match the local record, whose fields are not interned
   */
  #isStale(
    record: MemberRecord | undefined,
    incoming: Omit<AliveMessage, 'type' | 'node'>,
    isSame: (a: Uint8Array, b: Uint8Array) => boolean = isSameArray,
  ): boolean {
    return (
      record !== undefined &&
      isSame(record.addressBytes, incoming.address) &&
      record.address.port === incoming.port &&
      isSame(record.versions, incoming.versions) &&
      isSame(record.metadata, incoming.metadata) &&
      isSame(record.startId, incoming.startId) &&
      incoming.incarnation <= record.incarnation &&
      incoming.incarnation <= HIGH_INCARNATION &&
      this.#context.delegates.admission?.admitMember === undefined
    );
  }

  /** Claims about the local node always pass. Others must pass `allowedNetworks` and the admission hook. */
  #isAdmitted(claim: AliveMessage, endpoint: Address): boolean {
    const { delegates, allowedNetworks, local } = this.#context;
    if (claim.node === local.name) return true;
    if (!allowedNetworks.allows(endpoint.host)) return false;
    const { admission } = delegates;
    if (admission?.admitMember === undefined) return true;
    const member: Member = Object.freeze({
      name: claim.node,
      ...endpoint,
      state: 'alive',
      incarnation: claim.incarnation,
      metadata: claim.metadata.slice(),
      isLocal: false,
    });
    return callHook(
      this.#context,
      'admitMember',
      () => admission.admitMember?.(member) ?? true,
      false,
    );
  }

  #logIgnored({ node }: AliveMessage, endpoint: Address | null, reason: string): void {
    this.#context.ports.logger.warn({ node, ...endpoint, reason }, 'a claim was ignored');
  }

  #aliveUnknown(claim: AliveMessage, facts: MemberFacts, path: ClaimPath): void {
    const { table, config, counters, ports } = this.#context;
    // A transport may deliver packets before our first announcement. The name is reserved for the local record.
    if (claim.node === this.#context.local.name) return;
    if (claim.incarnation === 0) return counters.add('claims.refused.malformed');
    const { maxMembers } = config.limits;
    if (table.size >= maxMembers) {
      counters.add('claims.refused.limit');
      return this.#context.warn.memberTableFull(maxMembers);
    }
    const record = new MemberRecord(facts, 0, 'dead', ports.clock.now());
    table.insert(record);
    this.#accept(record, claim, facts, path);
  }

  #aliveOurselves(claim: AliveMessage, endpoint: Address, path: ClaimPath): void {
    const { local, newcomers } = this.#context;
    if (this.#isLeaving) return;
    const isOurStart = claim.startId.length > 0 && sameBytes(claim.startId, local.startId);
    if (isOurStart || sameAddress(endpoint, local.address)) {
      const isEcho = matchesRecord(local, claim, endpoint);
      if (isEcho && typeof path === 'object') newcomers.received(local.name, path);
      if (!isEcho && claim.incarnation >= local.incarnation) this.#refute(claim.incarnation);
      return;
    }
    // Either another process uses our name or the claim is from our previous run. Only a live process answers.
    this.#whenNotVerifying(local.name, endpoint, (answers) => {
      if (answers) this.#reportConflict(local, claim, endpoint);
    });
  }

  #accept(record: MemberRecord, claim: AliveMessage, facts: MemberFacts, path: ClaimPath): void {
    const { counters, events, ports, table } = this.#context;
    this.#endSuspicion(record.name);
    const wasGone = isGone(record);
    const isNewcomer = record.incarnation === 0 || !sameBytes(record.startId, claim.startId);
    const { name: node, address: former } = record;
    if (!sameAddress(former, facts.address)) {
      ports.logger.info({ node, ...facts.address, former }, 'member is at another address');
      record.isHeard = false;
    }
    const hasChanged = !sameBytes(record.metadata, claim.metadata);
    if (!sameBytes(record.startId, claim.startId)) this.#falsePositives.forget(record);
    else if (record.state === 'dead' && record.incarnation > 0)
      this.#falsePositives.refutedDeath(record, claim.startId);
    record.take(facts);
    record.incarnation = claim.incarnation;
    if (record.state !== 'alive') record.enter('alive', ports.clock.now());
    table.changed(record);
    counters.add('claims.alive');
    if (isNewcomer) this.#spreadNewcomer(claim, path);
    else this.#spread(claim);
    if (wasGone) events.joined(record);
    else if (hasChanged) events.updated(record);
  }

  /** Without start ids, a dead node's name can move to another address only after a timeout. */
  #isReclaimable(record: MemberRecord): boolean {
    const { config, ports } = this.#context;
    if (config.wire !== 'memberlist') return false;
    return ports.clock.now() - record.stateChangedAt > RECLAIM_MS;
  }

  /** The owner may announce one address in another byte form; relays must use the latest. */
  #keepNewestAddressForm(record: MemberRecord, claim: AliveMessage, endpoint: Address): void {
    if (claim.incarnation !== record.incarnation) return;
    if (!sameAddress(record.address, endpoint)) return;
    const isOther = !sameBytes(record.addressBytes, claim.address);
    record.amend({ addressBytes: claim.address });
    if (isOther) this.#context.table.reencoded(record);
  }

  #verify(record: MemberRecord, claim: AliveMessage, facts: MemberFacts, path: ClaimPath): void {
    const stored = record.startId;
    this.#whenNotVerifying(record.name, record.address, (answers) => {
      const isKnown = this.#context.table.get(record.name) === record;
      if (!isKnown || !sameBytes(record.startId, stored)) return;
      if (answers) this.#reportConflict(record, claim, facts.address);
      else this.#replaceProcess(record, claim, facts, path);
    });
  }

  #whenNotVerifying(name: string, endpoint: Address, done: (answers: boolean) => void): void {
    if (this.#verifying.has(name)) return;
    this.#verifying.add(name);
    this.#hooks.verifyEndpoint({ name, endpoint }, (answers) => {
      this.#verifying.delete(name);
      done(answers);
    });
  }

  /** The old process vanished without leaving. Report it gone first, so that its state is cleaned up. */
  #replaceProcess(
    record: MemberRecord,
    claim: AliveMessage,
    facts: MemberFacts,
    path: ClaimPath,
  ): void {
    if (!isGone(record)) {
      this.#endSuspicion(record.name);
      record.enter('dead', this.#context.ports.clock.now());
      this.#context.table.changed(record);
      this.#context.events.gone(record);
    }
    this.#accept(record, claim, facts, path);
  }

  /** Conflicting claims are not gossiped, so we notify the current holder of the name directly. */
  #reportConflict(record: MemberRecord, claim: AliveMessage, claimed: Address): void {
    const { counters, events, throttle } = this.#context;
    counters.add('claims.refused.conflict');
    if (!throttle.isDue('conflict', record.name)) return;
    if (!record.isLocal) this.#hooks.sendDirect(claim, record.address);
    events.nameConflict({ existing: toMember(record), claimed: { ...claimed } });
  }

  #refute(accused: number): void {
    const { local, awareness, counters, ports, table, warn } = this.#context;
    awareness.apply(1);
    const next = refutingIncarnation(local.incarnation, accused);
    if (next === null) return warn.incarnationExhausted();
    local.incarnation = next;
    table.changed(local);
    counters.add('refutations');
    ports.logger.warn({ accused, incarnation: next }, 'refuting a claim about this node');
    this.#spread(aliveClaim(local));
  }

  /** Handles an accusation that we already refuted. The accuser missed the refutation, so we resend it. */
  #oldAccusation(record: MemberRecord, accuser: string): void {
    if (!record.isLocal || this.#isLeaving) return;
    const from = this.#context.table.get(accuser);
    if (from?.state === 'alive' && !from.isLocal && this.#falsePositives.mayRefuteDirectly()) {
      this.#hooks.sendDirect(aliveClaim(record), from.address);
    }
    if (!this.#falsePositives.mayRepeat) return;
    this.#context.counters.add('refutations.repeated');
    this.#spread(aliveClaim(record));
  }

  #endSuspicion(name: string): void {
    this.#suspicions.get(name)?.cancel();
    this.#suspicions.delete(name);
  }

  #spread(claim: AliveMessage | SuspectMessage | DeadMessage, finished?: () => void): void {
    if (claim.node === this.#context.local.name) this.#falsePositives.announced();
    spreadClaim(this.#context, claim, finished);
    this.#hooks.nudge();
  }

  /** Passes a claim from gossip or from the newcomer around the ring. The Go wire uses random gossip only. */
  #spreadNewcomer(claim: AliveMessage, path: ClaimPath): void {
    const { config, newcomers, ports } = this.#context;
    // If gossip rounds are off, the claim is piggybacked on probes.
    if (!usesRingRelay(config)) {
      if (path !== 'known') this.#spread(claim);
      return;
    }
    if (path === 'known' || path === 'exchange')
      newcomers.markUnrelayed(claim.node, ports.clock.now());
    if (path === 'known') return this.#hooks.nudgeNewcomers();
    if (path === 'exchange') return this.#spread(claim);
    spreadNewcomer(this.#context, claim);
    if (path !== 'newcomer') newcomers.received(claim.node, path);
    this.#hooks.nudgeNewcomers();
  }

  /** Handles a duplicate of our current claim. The sender no longer needs it from us, but others may. */
  #onDuplicate(record: MemberRecord, incoming: AliveMessage, from: Address): void {
    const { newcomers } = this.#context;
    if (incoming.incarnation !== record.incarnation) return;
    if (record.state === 'alive' && newcomers.isUnrelayed(record.name)) {
      this.#spreadNewcomer(incoming, from);
    } else if (
      !newcomers.received(record.name, from) &&
      echoNewcomer(this.#context, record, from)
    ) {
      this.#hooks.nudgeNewcomers();
    }
  }
}

function isSameArray(a: Uint8Array, b: Uint8Array): boolean {
  return a === b;
}

/** Converts the push/pull record of a live member to an alive claim. */
function asClaim(node: PushPullNode): AliveMessage {
  return {
    type: 'alive',
    incarnation: node.incarnation,
    node: node.name,
    address: node.address,
    port: node.port,
    metadata: node.metadata,
    versions: node.versions,
    startId: node.startId,
  };
}

/** Fraction of the probe timeout in which a suspect that refuses connections can still refute. */
const REFUTATION_SHARE = 0.5;
/** Milliseconds after which the name of a dead node may appear elsewhere on the memberlist wire. */
const RECLAIM_MS = 30_000;
