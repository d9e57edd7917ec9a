import { readFileSync } from 'node:fs';

/** What all processes of this network namespace have sent so far. The kernel counts it, so it is the same for each side. */
export interface Traffic {
  /** With the headers of IP, UDP and TCP. */
  readonly bytes: number;
  /** TCP connections that were dialled. */
  readonly dials: number;
}

export function trafficSoFar(): Traffic {
  return {
    bytes: counter('netstat', 'IpExt', 'OutOctets'),
    dials: counter('snmp', 'Tcp', 'ActiveOpens'),
  };
}

/** Each group of such a file has a line of names, and then a line of values. */
function counter(file: string, group: string, name: string): number {
  const [names = [], values = []] = readFileSync(`/proc/net/${file}`, 'utf8')
    .split('\n')
    .filter((line) => line.startsWith(`${group}:`))
    .map((line) => line.split(' '));
  if (!names.includes(name)) throw new Error(`/proc/net/${file} lacks the counter ${name}`);
  return Number(values[names.indexOf(name)]);
}
