import type { AddOnReport } from '../../networkdb/index.ts';
import type { Instances } from './instances.ts';
import { MAX_REPORTED } from './instances.ts';
import type { Registration } from './registration.ts';

const MAX_VALUE_BYTES = 200;

/** What a report needs of a service. */
interface Reported {
  readonly name: string;
  readonly network: { readonly name: string };
  readonly node: { readonly name: string };
  readonly instances: Instances;
  readonly registration: Registration;
  readonly isRead: boolean;
  readonly registrant: object | null;
}

/**
 * The rows for the operators' tools: the service as this member sees it, its own instance, and the instances whose
 * members may be unable to report themselves.
 */
export function* reportsOf(service: Reported): Generator<AddOnReport> {
  const { instances, isRead, node, registration } = service;
  const about = { network: service.network.name, service: service.name };
  const others = {
    kept: instances.members('hidden'),
    suspect: instances.members('down'),
    failed: [...instances.failed],
  };
  const [kept, suspect] = [others.kept.length, others.suspect.length];
  yield {
    kind: 'service',
    ...about,
    isRead,
    listed: instances.listed.length - kept,
    kept,
    suspect,
  };
  if (service.registrant !== null) {
    const { state, value } = registration;
    yield { kind: 'instance', ...about, member: node.name, state, value: value && textOf(value) };
  }
  for (const [state, members] of Object.entries(others)) {
    for (const member of members.slice(0, MAX_REPORTED))
      yield { kind: 'instance', ...about, member, state };
  }
}

function textOf(value: Uint8Array): string {
  const isCut = value.length > MAX_VALUE_BYTES;
  try {
    const decoder = new TextDecoder('utf-8', { fatal: true });
    return (
      decoder.decode(value.subarray(0, MAX_VALUE_BYTES), { stream: isCut }) + (isCut ? '…' : '')
    );
  } catch {
    return `${value.length} bytes`;
  }
}
