/* The systems that are compared, each at its usual and its quickest settings. */

export interface OurSettings {
  readonly system: 'networkdb';
  /** The default applies without it. */
  readonly probeMs?: number;
}

export interface EtcdSettings {
  readonly system: 'etcd';
  readonly leaseSeconds: number;
  readonly serverFlags: readonly string[];
}

export interface ConsulSettings {
  readonly system: 'consul';
  readonly interval: string;
  readonly timeout: string;
}

export type Settings = OurSettings | EtcdSettings | ConsulSettings;

export interface Side<Its extends Settings = Settings> {
  /** For `--sides`. */
  readonly name: string;
  /** The head of its column. */
  readonly title: string;
  readonly settings: Its;
}

/** The probe interval of the manual's recipe for noticing failures sooner. */
export const TUNED_PROBE_MS = 250;

/** etcd grants no lease below one and a half election timeouts, which is 2 s by default. It counts whole seconds. */
const QUICK_ELECTIONS = ['--election-timeout', '500', '--heartbeat-interval', '100'];

export function ourSides(probeMs: number): Side<OurSettings>[] {
  return [
    { name: 'networkdb', title: 'networkdb', settings: { system: 'networkdb' } },
    {
      name: 'tuned',
      title: `with probes of ${probeMs} ms`,
      settings: { system: 'networkdb', probeMs },
    },
  ];
}

export const PEER_SIDES: readonly Side[] = [
  {
    name: 'etcd',
    title: 'etcd, lease of 10 s',
    settings: { system: 'etcd', leaseSeconds: 10, serverFlags: [] },
  },
  {
    name: 'etcd-quick',
    title: 'lease of 1 s',
    settings: { system: 'etcd', leaseSeconds: 1, serverFlags: QUICK_ELECTIONS },
  },
  {
    name: 'consul',
    title: 'Consul, checks of 10 s',
    settings: { system: 'consul', interval: '10s', timeout: '1s' },
  },
  // Consul runs no check more often than once a second.
  {
    name: 'consul-quick',
    title: 'checks of 1 s',
    settings: { system: 'consul', interval: '1s', timeout: '250ms' },
  },
];
