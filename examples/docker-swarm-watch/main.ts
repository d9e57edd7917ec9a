import { parseArgs } from 'node:util';

import type { EntryWatch, Shown } from './watch-network.ts';
import { watchNetwork } from './watch-network.ts';
import { followKeys, readKeys } from './keys.ts';
import { networkText } from './table-text.ts';
import { NetworkDB } from 'networkdb';

/**
 * Joins the gossip ring of a Docker Swarm and shows the containers on its overlay networks, live.
 *
 * It publishes nothing, but it is a full member: it relays gossip, answers sync requests and leaves gracefully when
 * stopped. The README explains where to find the key and the network ids, and what access a key grants.
 */

const USAGE = `node main.ts --manager <host[:port]> --key <hex> [--key <hex> ...]
  --manager    address of a manager or any other swarm node (default port 7946)
  --key        gossip key, 32 hex digits; repeat it during a key rotation
  --key-file   file with one key per line, reloaded when it changes; or a daemon's debug log
  --network    full id of a network to watch; repeatable (default: all networks)
  --address    local address that all swarm nodes can reach (default: detected)
  --port       local port (default 7946); 0 picks a free port
  --json       print each change as a line of JSON`;
const DOCKER_PORT = 7946;
const JOIN_LIMIT_MS = 20_000;
const LEAVE_LIMIT_MS = 5_000;
const LOOK_MS = 2_000;

const { values } = parseArgs({
  options: {
    manager: { type: 'string', multiple: true, default: [] },
    key: { type: 'string', multiple: true, default: [] },
    'key-file': { type: 'string' },
    network: { type: 'string', multiple: true, default: [] },
    address: { type: 'string' },
    port: { type: 'string', default: '7946' },
    json: { type: 'boolean', default: false },
  },
});
const keys = readKeys(values.key, values['key-file']);
if (values.manager.length === 0 || keys.length === 0) {
  console.error(USAGE);
  process.exit(2);
}

// `joinCluster()` needs the name of a network, and this program learns those from the swarm.
const db = await NetworkDB.create({
  wire: 'memberlist',
  bindAddress: values.address ?? '0.0.0.0',
  bindPort: Number(values.port),
  encryption: { keys },
});
const networks = new Map<string, EntryWatch>();
const isScreen = process.stdout.isTTY && !values.json;

function say(shown: Shown): void {
  if (values.json) console.log(JSON.stringify(shown.json));
  else if (isScreen) draw();
  else console.log(shown.text);
}

let isDrawn = true;
const stopping = new AbortController();
let looks: NodeJS.Timeout | null = null;

/** Redraws the screen, at most once per turn of the event loop. */
function draw(): void {
  if (!isDrawn) return;
  isDrawn = false;
  setImmediate(() => {
    isDrawn = true;
    if (stopping.signal.aborted) return;
    const nodes = db.members().map(({ name, host }) => `${name} (${host})`);
    const tables = [...networks.values()].map(({ view }) => networkText(view));
    console.clear();
    console.log([`nodes: ${nodes.join(', ')}`, ...tables].join('\n\n'));
  });
}

for (const event of ['join', 'fail', 'leave'] as const) {
  db.on(event, ({ name, host, isLocal }) => {
    if (isLocal) return;
    say({ text: `${event} node ${name} at ${host}`, json: { event, node: name, host } });
  });
}
db.on('warning', ({ code, message }) => {
  console.error(`${code}: ${message}`);
});

/** Appends Docker's port if the target has none. */
function withPort(target: string): string {
  return /^[^:]+$|\]$/.test(target) ? `${target}:${DOCKER_PORT}` : target;
}

async function stop(): Promise<void> {
  if (stopping.signal.aborted) return;
  stopping.abort();
  if (looks !== null) clearInterval(looks);
  try {
    await db.leave({ timeoutMs: LEAVE_LIMIT_MS });
  } catch (error) {
    console.error('the leave message may not have reached every member:', error);
  }
  await db.close();
}
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => void stop());

const file = values['key-file'];
const newKeys = file === undefined ? () => null : followKeys(values.key, file);

/** Installs the new keys after the swarm rotates them. */
function lookForKeys(): void {
  const fresh = newKeys();
  const [primary] = fresh ?? [];
  if (fresh === null || primary === undefined) return;
  db.keyring.replaceKeys(fresh, primary);
  say({ text: `keys changed, ${fresh.length} read`, json: { event: 'keys', count: fresh.length } });
}

/** Joins the networks that are not watched yet: those given with --network, or else all known ones. */
function lookForNetworks(): void {
  const wanted = values.network.length > 0 ? values.network : db.knownNetworks();
  for (const network of wanted) {
    if (networks.has(network)) continue;
    networks.set(network, watchNetwork(db, network, say));
  }
}

try {
  await db.join(values.manager.map(withPort), {
    timeoutMs: JOIN_LIMIT_MS,
    signal: stopping.signal,
  });
  lookForNetworks();
  looks = setInterval(() => {
    lookForKeys();
    lookForNetworks();
  }, LOOK_MS);
} catch (error) {
  if (!stopping.signal.aborted) {
    console.error('could not join:', error);
    process.exitCode = 1;
    await stop();
  }
}
