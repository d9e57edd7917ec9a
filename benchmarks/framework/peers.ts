import { resolve } from 'node:path';

import { UsageError } from '../../testkit/report/command.ts';
import { brokerRows } from '../brokers/rows.ts';
import { brokerVersion } from '../brokers/server.ts';
import type { Row } from '../rows.ts';
import { ROWS } from '../rows.ts';
import { SITUATION_ROWS } from '../situations/rows.ts';
import type { Figures } from './bench.ts';
import { installPackages } from './install.ts';
import type { Side } from './programs.ts';
import { buildGo, OURS, play, playLoad } from './programs.ts';
import { runOnce } from './runs.ts';

/* What `--against` can name, and how our side runs beside it. */

/** One run of one benchmark at one size. */
export interface Run {
  readonly bench: string;
  readonly size: number;
  readonly budgetMs: number;
  /** The chosen rows of that benchmark and size. */
  readonly rows: readonly Row[];
  readonly run: number;
  /** Records a failure, and returns the empty figures that stand for it. */
  readonly fail: (side: string, error: unknown) => Figures;
}

/** The sides of a report. */
export interface Peers {
  /** The names of the peers' columns. */
  readonly names: readonly string[];
  readonly rows: readonly Row[];
  /** Builds or installs the peers. @throws Error if one is unavailable */
  prepare(): Promise<Prepared>;
}

interface Prepared {
  readonly version: string | null;
  /** @returns our figures, and then those of each peer */
  play(run: Run): Promise<Figures[]>;
}

/** The systems of the loads, in the order of their columns. */
const SYSTEMS = [
  { word: 'redis', system: 'redis', name: 'Redis' },
  { word: 'redis', system: 'redis-no-touch', name: 'Redis with `disableTouch`' },
  { word: 'nats', system: 'nats', name: 'NATS' },
  { word: 'floor', system: 'floor', name: 'floor' },
] as const;

/** Reads `--against`. @throws UsageError */
export function peersOf(against: string | undefined): Peers {
  if (against === undefined) {
    const alone = { version: null, play: (run: Run) => playPrograms([OURS], run) };
    return { names: [], rows: [...ROWS, ...SITUATION_ROWS], prepare: () => Promise.resolve(alone) };
  }
  if (against === 'go') return goPeer();
  const words = against.split(',');
  if (words.every((given) => SYSTEMS.some(({ word }) => word === given))) return loadPeers(words);
  throw new UsageError('--against must be go, or some of redis, nats and floor');
}

function goPeer(): Peers {
  const prepare = async (): Promise<Prepared> => {
    const { side, version } = await buildGo();
    return { version, play: (run) => playPrograms([OURS, side], run) };
  };
  return { names: ['Go'], rows: ROWS, prepare };
}

function playPrograms(sides: readonly Side[], given: Run): Promise<Figures[]> {
  const { bench, size, budgetMs, rows, run, fail } = given;
  const extent = { size, budgetMs, parts: partsOf(rows) };
  return runOnce(sides, run, (side) =>
    play(side, bench, extent).catch((error: unknown) => fail(side.name, error)),
  );
}

/** All systems of a load are up in the same run, so our figure stands once beside theirs. */
function loadPeers(words: readonly string[]): Peers {
  const peers = SYSTEMS.filter(({ word }) => words.includes(word)).map((peer) => {
    return { ...peer, rows: brokerRows(peer.system) };
  });
  const playAll = async (given: Run, packages: string): Promise<Figures[]> => {
    const { bench, size, budgetMs, rows, run, fail } = given;
    const theirs = peers.map(({ system, rows: offered }) => {
      const shared = rows.filter(({ name }) => offered.some((row) => row.name === name));
      return { system, parts: partsOf(shared) };
    });
    const all = [{ system: 'ours' as const, parts: partsOf(rows) }, ...theirs];
    const sides = all.filter(({ parts }) => parts.length > 0);
    const found = await playLoad({ bench, size, budgetMs, sides, packages, run }).catch(
      (error: unknown) => [fail(sides.map(({ system }) => system).join(' or '), error)],
    );
    return all.map((side) => found[sides.indexOf(side)] ?? {});
  };
  const prepare = async (): Promise<Prepared> => {
    const brokers = (['redis', 'nats'] as const).filter((broker) => words.includes(broker));
    if (brokers.length === 0) return { version: null, play: (run) => playAll(run, '') };
    const version = (await Promise.all(brokers.map(brokerVersion))).join(', ');
    const from = resolve('benchmarks/brokers/package');
    const packages = await installPackages('ioredis or nats.js', from);
    return { version, play: (run) => playAll(run, packages) };
  };
  const rows = peers.flatMap((peer) => peer.rows);
  return {
    names: peers.map(({ name }) => name),
    rows: rows.filter((row) => row === rows.find(({ name }) => name === row.name)),
    prepare,
  };
}

function partsOf(rows: readonly Row[]): string[] {
  return [...new Set(rows.flatMap(({ part }) => part ?? []))];
}
