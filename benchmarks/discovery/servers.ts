import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { Child } from '../../testkit/child.ts';
import { UsageError } from '../../testkit/report/command.ts';
import { outputOf, temporaryFolder } from '../framework/output.ts';

/* Private servers of etcd, Consul and HAProxy. Each stands alone, and has no TLS. */

export type Peer = 'etcd' | 'consul' | 'haproxy';

const LIMIT_MS = 60_000;

const ABOUT = {
  etcd: {
    name: 'etcd',
    install: 'apt-get install etcd-server, or brew install etcd',
    isReady: /ready to serve client requests/,
  },
  consul: {
    name: 'Consul',
    install: 'conda install -c conda-forge consul, or get it from HashiCorp',
    isReady: /New leader elected/,
  },
  haproxy: {
    name: 'HAProxy',
    install: 'apt-get install haproxy',
    isReady: /as the polling mechanism/,
  },
} as const;

/** @returns the name and version of the installed server. @throws UsageError that says how to install one */
export async function peerVersion(peer: Peer): Promise<string> {
  const { name, install } = ABOUT[peer];
  try {
    const env = { ...process.env, CHECKPOINT_DISABLE: '1' };
    const text = await outputOf(peer, [peer === 'haproxy' ? '-v' : '--version'], {
      env,
      timeout: LIMIT_MS,
    });
    return `${name} ${/\d+\.\d+\S*/.exec(text)?.[0] ?? 'of unknown version'}`;
  } catch (cause) {
    throw new UsageError(`there is no ${peer} to compare with: ${install}`, { cause });
  }
}

/** A server that keeps its data when it is killed and started again. */
export class PeerServer {
  readonly #peer: Peer;
  readonly #command: readonly string[];
  #child: Child | null = null;

  private constructor(peer: Peer, command: readonly string[]) {
    this.#peer = peer;
    this.#command = command;
  }

  /** @param flags - further ones for etcd */
  static etcd(
    port: number,
    peerPort: number,
    flags: readonly string[] = [],
    host = '127.0.0.1',
  ): PeerServer {
    const [clients, peers] = [`http://${host}:${port}`, `http://${host}:${peerPort}`];
    return new PeerServer('etcd', [
      ...['etcd', '--data-dir', temporaryFolder('etcd-'), '--initial-cluster', `default=${peers}`],
      ...['--listen-client-urls', clients, '--advertise-client-urls', clients],
      ...['--listen-peer-urls', peers, '--initial-advertise-peer-urls', peers, ...flags],
    ]);
  }

  /** It also takes the two ports after `port`. */
  static consul(port: number, host: string): PeerServer {
    const settings = [
      'disable_update_check = true',
      // HashiCorp advises this for production. The default suits very small machines, and elects five times slower.
      'performance { raft_multiplier = 1 }',
      `ports { http = ${port}, server = ${port + 1}, serf_lan = ${port + 2}, serf_wan = -1, dns = -1 }`,
    ];
    return new PeerServer('consul', [
      ...['consul', 'agent', '-server', '-bootstrap', '-node', 'server'],
      ...['-data-dir', temporaryFolder('consul-'), '-bind', host, '-client', host],
      ...settings.flatMap((setting) => ['-hcl', setting]),
    ]);
  }

  static haproxy(config: string): PeerServer {
    const file = join(temporaryFolder('haproxy-'), 'haproxy.cfg');
    writeFileSync(file, config);
    return new PeerServer('haproxy', ['haproxy', '-V', '-db', '-f', file]);
  }

  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Resolves when it serves. @param launcher - a command that runs the rest of its arguments in its place */
  async start(launcher: readonly string[] = []): Promise<void> {
    this.#child = new Child([...launcher, ...this.#command], { env: { CHECKPOINT_DISABLE: '1' } });
    await this.#child.prints(ABOUT[this.#peer].isReady, LIMIT_MS);
  }

  async kill(): Promise<void> {
    await this.#child?.stop('SIGKILL');
  }
}
