import { Memberlist } from '../../../src/cluster/index.ts';
import type { ScenarioContext } from '../system/scenario.ts';
import type { Tags } from './messages.ts';
import { encodeTags } from './messages.ts';

/*
 * Our member in a Serf cluster: it uses Serf's wire format and delegate versions, with tags as metadata.
 *
 * Serf gossips intents and events as user messages, and every agent relays the new ones. Without
 * relaying, a leave intent sent only to us would be lost and the leaver marked failed. So this member
 * relays them too, without decoding them.
 */

/** The versions that Serf 0.8 and 0.9 compare: they speak 4 or 5. */
const SERF_VERSIONS = { min: 2, max: 5, current: 4 };

/** Our member, with the events and messages it has received. */
export interface SerfPeer {
  readonly memberlist: Memberlist;
  /** `join s1`, `fail s2` and the like, in order. */
  readonly events: string[];
  /** Raw user messages. */
  readonly messages: Uint8Array[];
  setTags(tags: Tags): Promise<void>;
  /** Gossips a message of Serf's layer. */
  broadcast(message: Uint8Array): void;
}

/** Starts our member on loopback. It closes when the scenario ends. */
export async function startPeer(
  context: ScenarioContext,
  options: { readonly name: string; readonly tags: Tags; readonly key: Uint8Array | null },
): Promise<SerfPeer> {
  let metadata = encodeTags(options.tags);
  const events: string[] = [];
  const messages: Uint8Array[] = [];
  const queue: { readonly message: Uint8Array; left: number }[] = [];
  const memberlist = await Memberlist.create(
    {
      nodeName: options.name,
      bindAddress: '127.0.0.1',
      bindPort: 0,
      profile: 'local',
      wire: 'memberlist',
      delegateVersion: SERF_VERSIONS,
      ...(options.key === null
        ? { allowUnencrypted: true }
        : { encryption: { keys: [options.key] } }),
    },
    {
      user: {
        localMetadata: () => metadata,
        onUserMessage: (message) => {
          const isNew = !messages.some((known) => Buffer.compare(known, message) === 0);
          messages.push(message);
          if (isNew) queue.push({ message, left: TRANSMITS });
        },
        getBroadcasts: (overheadBytes, limitBytes) => take(queue, overheadBytes, limitBytes),
      },
    },
  );
  context.defer(async () => memberlist.close());
  for (const name of ['join', 'suspect', 'fail', 'leave', 'update'] as const) {
    memberlist.on(name, (member) => events.push(`${name} ${member.name}`));
  }
  return {
    memberlist,
    events,
    messages,
    setTags: async (tags) => {
      metadata = encodeTags(tags);
      await memberlist.updateNode({ timeoutMs: UPDATE_LIMIT_MS });
    },
    broadcast: (message) => {
      messages.push(message);
      queue.push({ message, left: TRANSMITS });
    },
  };
}

/** Returns the queued messages that fit. Each is sent several times, as in Serf. */
function take(
  queue: { readonly message: Uint8Array; left: number }[],
  overheadBytes: number,
  limitBytes: number,
): Uint8Array[] {
  const taken: Uint8Array[] = [];
  let room = limitBytes;
  for (const item of queue) {
    const size = item.message.length + overheadBytes;
    if (item.left === 0 || size > room) continue;
    item.left -= 1;
    room -= size;
    taken.push(item.message);
  }
  return taken;
}

const TRANSMITS = 6;
const UPDATE_LIMIT_MS = 10_000;
