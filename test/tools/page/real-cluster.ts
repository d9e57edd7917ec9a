import type { TestContext } from 'node:test';
import { setTimeout as wait } from 'node:timers/promises';

import { Child } from '../../../testkit/child.ts';
import { createMachines } from '../../../testkit/system/namespaces.ts';
import { openPage } from '../../support/chromium.ts';
import { KEY } from '../../support/shop.ts';
import { handsOn } from './browse.ts';
import type { Order } from './member.ts';

/** Starts m1, m2 and so on in a network namespace each, and `networkdb ui` with Chromium in another. It needs root. */
export async function realCluster(t: TestContext, size: number) {
  const undos: (() => unknown)[] = [];
  t.after(async () => {
    for (const undo of undos.toReversed()) await undo();
  });
  const machines = createMachines({ defer: (undo) => undos.push(undo) }, size + 1);
  const operator = machines.pop()!;
  const seed = machines[0]!.host;
  const launch = (command: readonly string[]): Child<Order, string> => {
    const child = new Child<Order, string>(command, {
      env: { CLUSTER_KEYS: KEY },
      messages: 'ipc',
    });
    undos.push(() => child.stop('SIGKILL'));
    return child;
  };
  const start = async (at: number): Promise<Child<Order, string>> => {
    const machine = machines[at]!;
    const program = [process.execPath, 'test/tools/page/member.ts', `m${at + 1}`, machine.host];
    const member = launch(machine.inside(program));
    await member.next();
    return member;
  };
  const members = await Promise.all(machines.map((_, at) => start(at)));
  for (const member of members.slice(1)) await member.ask({ do: 'meet', seed });
  for (const member of members) await member.ask({ do: 'join', network: 'shop' });
  const ui = [process.execPath, 'src/tools/cli/networkdb.ts', 'ui', '--seed', seed];
  const [url] = await launch(operator.inside(ui)).prints(/http:\S+/, 60_000);
  const call = await openPage(t, url, operator.inside([]));
  return { ...handsOn(call, () => wait(300)), machines, members, operator };
}
