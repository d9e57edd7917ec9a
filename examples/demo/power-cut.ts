import type { MemberProcess } from './processes/member-process.ts';
import { seconds } from './screen/frame.ts';
import type { Scene } from './scene.ts';
import { start } from './scene.ts';

/** The stage in which all members die at once, and find their confirmed writes in their tables files. */

const PAYMENTS_EACH = 50;

/** Has each member confirm payments, kills them all, starts them again, and looks for every payment. */
export async function cutPower(scene: Scene): Promise<string> {
  const { orchestra, expectations, measured } = scene;
  const victims = orchestra.live();
  const paying = victims.map((member) => member.ask('pay', { count: PAYMENTS_EACH }));
  const paid = await expectations.within('flush() confirms each', 60_000, Promise.all(paying));
  for (const victim of victims) {
    victim.state = 'killed';
    victim.kill();
  }
  const confirmed = paid.flat();
  const since = performance.now();
  await Promise.all(victims.map(({ exited }) => exited));

  await expectations.within('all start again from their files', 110_000, restart(scene, victims));
  const isOnAll = `every member has all ${confirmed.length} payments`;
  await expectations.repeat(isOnAll, 60_000, async () => {
    for (const member of orchestra.live()) {
      const held = new Map(await member.ask('payments', null));
      const lost = confirmed.filter(([id, cents]) => held.get(id) !== cents);
      if (lost.length > 0) return `${member.name} lacks ${lost.length}, such as ${lost[0]?.[0]}`;
    }
    return null;
  });
  measured.times.restoredMs = performance.now() - since;
  measured.confirmedBeforeKill = confirmed.length;
  return `after ${seconds(measured.times.restoredMs)}, each had all ${confirmed.length} confirmed writes again`;
}

async function restart(scene: Scene, victims: readonly MemberProcess[]): Promise<void> {
  const { orchestra } = scene;
  const members = victims.map(({ name }) => orchestra.launch(name));
  await Promise.all(
    // Another process may have taken the port. Fall back to any free one.
    members.map((member, at) =>
      start(scene, member, victims[at]?.port ?? 0).catch(() => start(scene, member, 0)),
    ),
  );
  const [seed, ...others] = members;
  const targets = [`127.0.0.1:${seed?.port}`];
  await Promise.all(others.map((member) => member.ask('join', { targets })));
  await orchestra.askAll('enter', null);
}
