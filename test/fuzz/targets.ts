import { agentTargets } from './targets/agents.ts';
import { channelTargets } from './targets/channels.ts';
import { goTargets } from './targets/go.ts';
import { lookupTargets } from './targets/lookups.ts';
import { nodeTargets } from './targets/nodes.ts';
import { operatorTargets } from './targets/operators.ts';
import { packetTargets } from './targets/packets.ts';
import { streamTargets } from './targets/streams.ts';
import { storeTargets } from './targets/store.ts';
import { tableTargets } from './targets/tables.ts';
import type { FuzzTarget } from './target.ts';

/**
 * Every decoder of input from a peer or a server. Add new decoders here. `test/property/fuzz.test.ts` fuzzes each
 * briefly, and `npm run fuzz` runs any number of inputs.
 */
export function allTargets(): FuzzTarget[] {
  return [
    ...packetTargets(),
    ...streamTargets(),
    ...tableTargets(),
    ...channelTargets(),
    ...agentTargets(),
    ...goTargets(),
    ...lookupTargets(),
    ...nodeTargets(),
    ...storeTargets(),
    ...operatorTargets(),
  ];
}
