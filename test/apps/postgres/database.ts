import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chownSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import type { AddressInfo, Socket } from 'node:net';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';

import { Child } from '../../../testkit/child.ts';
import { HOST, LIMIT_MS } from '../app.ts';

/** Debian keeps the server's programs here, off the path. */
const VERSIONS = '/usr/lib/postgresql';
const NOBODY = 65_534;
/** Postgres refuses to run as root. */
const IS_ROOT = process.getuid?.() === 0;

/** A real Postgres. Its clients reach it through a relay that can delay its answers. */
export class Database {
  /** How long each answer takes. */
  delayMs = 0;
  /** While this is set, new connections are accepted and never answered, as by a balancer during a failover. */
  swallowsConnections = false;
  readonly #folder = mkdtempSync(join(tmpdir(), 'networkdb-pg-'));
  readonly #relay = createServer((client) => this.#forward(client)).unref();
  #server: Child | null = null;

  static async create(t: TestContext): Promise<Database> {
    const database = new Database();
    t.after(async () => {
      database.#relay.close();
      await database.stop();
      rmSync(database.#folder, { recursive: true, force: true });
    });
    if (IS_ROOT) chownSync(database.#folder, NOBODY, NOBODY);
    const init = database.#run(
      'initdb',
      '-D',
      'data',
      '-U',
      'postgres',
      '-A',
      'trust',
      '--no-sync',
      '--no-locale',
    );
    assert.equal(await init.ended(LIMIT_MS), 0, init.tail());
    await once(database.#relay.listen(0, HOST), 'listening');
    await database.start();
    return database;
  }

  get url(): string {
    return `postgres://postgres@${HOST}:${(this.#relay.address() as AddressInfo).port}/postgres`;
  }

  async start(): Promise<void> {
    this.#server = this.#run('postgres', '-D', 'data', '-F', '-h', '', '-k', this.#folder);
    await this.#server.prints(/ready to accept connections/, LIMIT_MS);
  }

  /** Ends all sessions with an error, as `pg_ctl restart` does. */
  async stop(): Promise<void> {
    await this.#server?.stop('SIGINT');
  }

  /** Runs statements in a session that bypasses the relay. */
  session(sql: string): Child {
    return this.#run('psql', '-XAt', '-h', this.#folder, '-U', 'postgres', '-c', sql);
  }

  /** The process ids of the other sessions that meet a condition on `pg_stat_activity`. */
  async pids(condition: string): Promise<number[]> {
    const psql = this.session(
      `select pid from pg_stat_activity where backend_type = 'client backend' and pid <> pg_backend_pid() and ${condition}`,
    );
    assert.equal(await psql.ended(LIMIT_MS), 0, psql.tail());
    return (psql.output.match(/^\d+$/gm) ?? []).map(Number);
  }

  /** Freezes the processes of the open sessions for the time of a function. */
  async whileFrozen(work: () => Promise<void>): Promise<void> {
    const pids = await this.pids('true');
    const send = (signal: NodeJS.Signals): void => {
      for (const pid of pids) {
        try {
          process.kill(pid, signal);
        } catch {
          // The session has just ended.
        }
      }
    };
    send('SIGSTOP');
    await work().finally(() => send('SIGCONT'));
  }

  #run(...command: string[]): Child {
    const folders = existsSync(VERSIONS)
      ? readdirSync(VERSIONS).map((it) => join(VERSIONS, it, 'bin'))
      : [];
    const env = { PATH: [...folders, process.env['PATH']].join(':'), PGPORT: '5432', LC_ALL: 'C' };
    const asNobody = ['setpriv', `--reuid=${NOBODY}`, `--regid=${NOBODY}`, '--clear-groups'];
    return new Child([...(IS_ROOT ? asNobody : []), ...command], { cwd: this.#folder, env });
  }

  #forward(client: Socket): void {
    client.on('error', () => undefined);
    if (this.swallowsConnections) return void client.resume();
    const server = connect(join(this.#folder, '.s.PGSQL.5432')).on('error', () => undefined);
    client.on('close', () => server.destroy()).pipe(server);
    server.on('data', (bytes) => setTimeout(() => client.write(bytes), this.delayMs));
    server.on('close', () => setTimeout(() => client.end().resume(), this.delayMs));
  }
}
