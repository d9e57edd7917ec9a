import type { Breakage } from './break-hooks.ts';

/** The part of `breakages.ts` that is about `networkdb/registry`. Each comment names the promise that notices. */
export const REGISTRY_BREAKAGES: readonly Breakage[] = [
  // withdrawn
  {
    name: 'withdraw() waits for no reader',
    file: 'add-ons/registry/registration.js',
    find: 'if (!hasReaders) return;',
    replace: 'return;',
    noticedBy: 36,
  },
  {
    name: 'a stop does not wait for the withdrawal',
    file: 'add-ons/registry/service.js',
    find: 'node.beforeStop(() => this.registration.stop())',
    replace: 'node.beforeStop(() => void this.registration.stop())',
    noticedBy: 36,
  },
  // dropped
  {
    name: 'the next check brings a withdrawn instance back',
    file: 'add-ons/registry/registration.js',
    find: 'this.#value = null; this.#check.stop();',
    replace: "this.#check.health = 'checking';",
    noticedBy: 36,
  },
  // relisted
  {
    name: 'no check follows one that has failed',
    file: 'add-ons/registry/health-check.js',
    find: 'this.health = health; this.#runWhenDue();',
    replace: "this.health = health; if (health === 'healthy') this.#runWhenDue();",
    noticedBy: 36,
  },
  // unlisted
  {
    name: 'a check may hang for ever',
    file: 'add-ons/registry/health-check.js',
    find: "this.#end(run, 'check timed out');",
    replace: '',
    noticedBy: 36,
  },
  // killed
  {
    name: 'a backend keeps no connections open',
    file: 'networkdb/node/kept-connections.js',
    find: 'this.#keepOpen(this.#choose());',
    replace: '',
    noticedBy: 36,
  },
  // instances
  {
    name: 'a subscription to the registry reports no change',
    file: 'add-ons/registry/service.js',
    find: 'void Promise.resolve().then(notify);',
    replace: '',
    noticedBy: 12,
  },
  // instances, and the duty `lists` of a liveness run
  {
    name: 'a silent backend stays listed',
    file: 'networkdb/node/followed-members.js',
    find: 'doubt.isDown ||= !hasAnswered;',
    replace: '',
    noticedBy: 41,
  },
];
