import type * as V from '../../../src/tools/page/view.ts';

/*
 * A view that has every section, every state, and names as long as real ones get.
 */

const LONG = [
  'checkout-service-7d9f8b6c5d-x2k4q.prod.eu-west-1.compute.internal',
  'tenantWithoutAnyPlaceToBreakItsNameInto0123456789ABCDEFGHI',
  'customer_preferences_and_notification_rule',
  'الطلبات',
  '注文管理サービス本番環境東京',
  'a',
];
const nameOf = (at: number): string => LONG[at % LONG.length]!;
/** The compiler asks for each word of a union. */
const all = <Word extends string>(words: Record<Word, 0>): Word[] => Object.keys(words) as Word[];

const STATES = all<V.ViewMember['state']>({
  failed: 0,
  'cut off': 0,
  unreachable: 0,
  suspect: 0,
  silent: 0,
  unwell: 0,
  replaced: 0,
  joining: 0,
  draining: 0,
  alive: 0,
  left: 0,
});
const SERVICE_STATES = all<V.ViewService['state']>({
  'no healthy instance': 0,
  'calls fail': 0,
  degraded: 0,
  healthy: 0,
  empty: 0,
});
const STANDINGS = all<V.ViewNetwork['standing']>({ unknown: 0, kept: 0, joined: 0 });
const ROLES = all<V.ViewNetwork['copies'][number]['role']>({
  silent: 0,
  ended: 0,
  keeper: 0,
  joining: 0,
  member: 0,
});

const calls = { count: 2_166, failures: 901, perSecond: 36.1, p50Ms: 1_250, p99Ms: 12_500 };
const finding = {
  code: 'joining',
  problem: `${nameOf(0)} has been joining ${nameOf(1)} for 12 min`,
  fix: `run networkdb forget ${nameOf(1)}`,
  count: 1,
};

export const CROWDED_MEMBERS: V.ViewMember[] = Array.from({ length: 28 }, (_, at) => ({
  name: nameOf(at),
  state: STATES[at % STATES.length]!,
  remark: `${nameOf(at + 1)}, for 12 min`,
  address: at % 2 === 0 ? '10.100.200.250:7946' : '[2001:db8:85a3:8d3:1319:8a2e:370:7348]:7946',
  hostname: nameOf(at + 2),
  machine: '3f09a1',
  tags: ['zone=eu-west-1a', `image=${nameOf(at)}`],
  lagMs: at % 3 === 0 ? null : 125_000,
  loopMs: 2_500,
  key: '4bb06f8e',
  version: '4.0.0',
  upMs: 86_400_000,
  networks: [nameOf(at + 1), 'shop'],
  kept: [nameOf(at + 2)],
}));

export const CROWDED_VIEW: Omit<V.View, 'members'> = {
  name: LONG.slice(0, 3).join(', '),
  verdict: 'OK',
  summary: 'CUT OFF from 1,200 of 2,400 members for 12 min',
  findings: [finding],
  cured: [finding],
  grouped: { findings: [finding], cured: [finding] },
  lastKnown: [{ ...finding, ageMs: 300_000 }],
  notes: [finding.problem],
  ageMs: 45_000,
  showsValues: true,
  agents: 12_000,
  states: STATES.map((state) => ({ state, count: 1_200 })),
  reach: {
    nodes: Array.from({ length: 16 }, (_, at) => ({ name: `${at}${nameOf(at)}`, group: at >> 3 })),
    paths: [null, 'no path', 'UDP blocked'].map((fault, a) => ({ a, b: 9, fault })),
    tested: 12,
    running: 1_200,
  },
  history: [9_000, 0].map((agoMs) => {
    return { agoMs, bytesPerSecond: 123e6, packetsPerSecond: 1_234_567, lagMs: 125e3, loopMs: 2e3 };
  }),
  networks: STANDINGS.map((standing, at) => ({
    network: nameOf(at),
    standing,
    machines: 1_200,
    copies: ROLES.map((role, place) => ({
      member: nameOf(place),
      machine: '10.100.200.250',
      role,
    })),
    omittedCopies: 1_195,
  })),
  omittedNetworks: 1_000,
  tables: LONG.map((table, at) => ({
    network: nameOf(at + 3),
    table,
    entries: at === 3 ? null : 12_000,
    bytes: at === 3 ? null : 20_500_000,
    isLasting: true,
    differs: at % 2 === 0,
    standing: STANDINGS[at % 3]!,
    query: `table=${at}`,
  })),
  omittedTables: 1_000,
  services: SERVICE_STATES.map((state, at) => ({
    id: state,
    name: `shop/${nameOf(at)}`,
    state,
    failsOpen: true,
    listed: 1_200,
    leftOut: ['check timed out', 'write refused'].map((why) => ({ state: why, count: 120 })),
    readers: 1_200,
    calls,
    callers: LONG.join(', '),
    instances: (['fails', 'slow', null] as const).map((problem, place) => ({
      member: nameOf(place),
      state: problem === null ? 'check timed out' : 'listed',
      isFaulty: problem === null,
      problem,
      value: `{"url":"http://${nameOf(0)}:3000"}`,
      calls,
      callerCount: 1_200,
    })),
    omittedInstances: 1_100,
  })),
  omittedServices: 1_000,
  serviceProblems: [{ ...finding, code: 'calls-fail' }],
  serviceProblemCount: 120,
  map: {
    height: 48 * 5,
    boxes: [null, ...SERVICE_STATES].map((state, at) => ({
      id: String(at),
      label: nameOf(at),
      title: nameOf(at),
      service: state && { state, calls },
      column: Math.min(1, at),
      y: 48 * Math.max(1, at) - 24,
    })),
    edges: SERVICE_STATES.map((_, at) => {
      return { ...calls, from: 0, to: at + 1, state: at < 2 ? 'failing' : 'ok', lanes: [] };
    }),
    omittedEdges: 1_000,
  },
  backlogs: [0, 1].map((at) => ({
    network: nameOf(at),
    channel: nameOf(at + 1),
    from: nameOf(at),
    to: nameOf(at + 1),
    queuedBytes: 12_500_000,
    waitedMs: 125_000,
    isStuck: true,
  })),
  tasks: ['running', 'ok', 'failed', 'missed', null].map((outcome, at) => ({
    network: nameOf(at),
    task: nameOf(at + 1),
    runner: nameOf(at),
    lastRunAt: 1_800_000_000_000,
    outcome,
    tookMs: 125_000,
    error: finding.problem,
  })),
  events: ['join', 'fail', 'unlisted', 'WARN_INCARNATION_EXHAUSTED'].map((kind, at) => {
    return { agoMs: 725_000, kind, text: finding.problem, by: nameOf(at) };
  }),
};

export const CROWDED_ENTRIES: V.EntriesAnswer = {
  member: nameOf(0),
  tookMs: 1,
  entries: LONG.map((key, at) => ({
    key,
    owner: nameOf(at + 1),
    value: JSON.stringify({ user: nameOf(at), roles: LONG }),
    whole: at === 0 ? 'key=0' : null,
  })),
  next: 'from=z',
};
