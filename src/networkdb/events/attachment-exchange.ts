import type { AttachmentEntry } from '../../codec/index.ts';
import {
  decodeGossip,
  encodeAttachments,
  GOSSIP_TYPE,
  joinNetworkPushPull,
  MAX_ATTACHMENTS,
  MAX_USER_STATE_BYTES,
  networkPushPullEntries,
  wrapGossip,
} from '../../codec/index.ts';
import type { Attachment } from '../store/attachments.ts';
import { encodeSum } from '../store/entries/sums.ts';
import type { HandlerParts } from './handlers.ts';
import { drop, handleNetworkEvent, handleNodeEvent } from './handlers.ts';
import type { TableState } from '../engine/table-state.ts';

/*
 * Exchanges attachments (which node is on which network) in the membership push/pull. They are not
 * relayed, because every node does its own push/pulls.
 *
 * A large cluster has hundreds of thousands of attachments. Outgoing state is assembled from bytes
 * cached per peer. Incoming state is merged entry by entry, in slices. The same slices re-encode the
 * changed peers, so that the cache is ready for the next exchange.
 */

/** Space reserved for the local name, the clock and the envelope. */
const FRAME_BYTES = 1_024;

/** Slice budget charged per attachment. */
const ENTRY_BYTES = 64;

const NO_BYTES = new Uint8Array(0);

/**
 * Returns the sum of the attachments. A periodic push/pull between members with equal sums carries none.
 *
 * It leaves out leaves and the attachments of failed nodes, because a later member never learns of those.
 * A missed leave still shows, as a join that only one side counts.
 */
export function attachmentSum({ attachments, localName }: TableState): Uint8Array {
  return encodeSum(attachments.sum(localName));
}

/**
 * Encodes all known attachments for a peer.
 *
 * @param join - whether a node is joining the cluster. If so, local attachments get a new time, so that
 * a peer that still considers us gone accepts them.
 */
export function localPushPull(state: TableState, join: boolean): Uint8Array {
  const { attachments, localName, networkClock } = state;
  const own = attachments.ownList();
  if (join) {
    const time = networkClock.increment();
    for (const attachment of own) attachments.stampOwn(attachment, time);
  }
  const runs = [
    encodeAttachments(own.map((attachment) => entryOf(localName, attachment.network, attachment))),
  ];
  let count = own.length;
  let sizeBytes = FRAME_BYTES + (runs[0] ?? NO_BYTES).length;
  for (const node of attachments.peers()) {
    const run = encodedPeer(state, node);
    count += attachments.networkCountOf(node) + attachments.leftBy(node).size;
    sizeBytes += run.length;
    if (count > MAX_ATTACHMENTS || sizeBytes > MAX_USER_STATE_BYTES) {
      state.counters.add('tables.pushPull.truncated');
      break;
    }
    runs.push(run);
  }
  const inner = joinNetworkPushPull({ time: networkClock.time, node: localName }, runs);
  return wrapGossip(GOSSIP_TYPE.pushPull, inner);
}

/**
 * Merges a peer's attachments. Each one is applied atomically.
 *
 * @returns a generator that yields the bytes of each step
 * @throws CodecError on malformed bytes; earlier entries stay applied
 */
export function* mergePushPull(parts: HandlerParts, bytes: Uint8Array): Generator<number, void> {
  const { state } = parts;
  const { type, data } = decodeGossip(bytes);
  if (type !== GOSSIP_TYPE.pushPull) {
    drop(state, 'type');
    return;
  }
  const changed = new Set<string>();
  const walk = networkPushPullEntries(data);
  for (let step = walk.next(); ; step = walk.next()) {
    if (step.done === true) {
      const { time, node } = step.value;
      // A join is never relayed, so its bytes are not needed.
      handleNodeEvent(parts, { kind: 'join', time, node }, NO_BYTES);
      break;
    }
    const { isLeaving, time, node, network } = step.value;
    const kind = isLeaving ? 'leave' : 'join';
    handleNetworkEvent(parts, { kind, time, node, network }, NO_BYTES, 'push-pull');
    changed.add(node);
    yield ENTRY_BYTES;
  }
  state.networkClock.settle();
  for (const node of changed) {
    yield encodedPeer(state, node).length;
  }
}

function encodedPeer({ attachments }: TableState, node: string): Uint8Array {
  return attachments.encodedPeer(node, (networks) =>
    encodeAttachments(
      [...networks].map(([network, attachment]) => entryOf(node, network, attachment)),
    ),
  );
}

function entryOf(node: string, network: string, { time, isLeaving }: Attachment): AttachmentEntry {
  return { network, time, node, isLeaving };
}
