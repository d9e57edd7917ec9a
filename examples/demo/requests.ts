import type { Check } from './expectations.ts';
import type { MemberProcess } from './processes/member-process.ts';
import type { ClientView, Tally } from './processes/messages.ts';
import type { Scene } from './scene.ts';

/** What the stages expect of the client and its requests. */

/** The member that sends the requests. All others are backends. */
export const CLIENT = 'm1';

/** The backends that run now. */
export function backendsOf({ orchestra }: Scene): readonly MemberProcess[] {
  return orchestra.live().filter(({ name }) => name !== CLIENT);
}

/** Waits until the client lists exactly the backends that run. @returns the milliseconds from `since` */
export function listsBackends(scene: Scene, since: number): Promise<number> {
  const names = backendsOf(scene)
    .map(({ name }) => name)
    .join(', ');
  return scene.expectations.until({
    name: `${CLIENT} lists ${names}`,
    deadlineMs: 110_000,
    since,
    check: atClient(scene, ({ listed }) => {
      const seen = listed.toSorted().join(', ');
      return seen === names ? null : `it lists ${seen || 'none'}`;
    }),
  });
}

/** Waits until each running backend has answered once more, with the current setting. @returns the milliseconds */
export async function allAnswer(scene: Scene): Promise<number> {
  const since = performance.now();
  const names = backendsOf(scene).map(({ name }) => name);
  const { client: before } = await scene.orchestra.member(CLIENT).ask('snapshot', null);
  return scene.expectations.until({
    name: `${names.join(', ')} answer in ${scene.currency}`,
    deadlineMs: 60_000,
    since,
    check: atClient(scene, ({ tally, currencies }) => {
      for (const name of names) {
        if (tally.answered[name] === before?.tally.answered[name])
          return `${name} has not answered`;
        if (currencies[name] !== scene.currency) return `${name} answers in ${currencies[name]}`;
      }
      return null;
    }),
  });
}

/** Records the requests since the last count, and expects that none has failed. */
export async function countRequests(
  { orchestra, expectations, measured }: Scene,
  stage: string,
  isLast: boolean,
): Promise<Tally> {
  const tally = await orchestra.member(CLIENT).ask('countRequests', { isLast });
  measured.requests.push({ stage, ...tally });
  expectations.verify('no request failed', () =>
    tally.failed === 0 ? null : `${tally.failed} of ${tally.sent} did: ${tally.firstError}`,
  );
  return tally;
}

/** A stage that fails never reaches its count, so an unmet check names the failed requests itself. */
function atClient({ orchestra }: Scene, look: (client: ClientView) => string | null): Check {
  return () => {
    const client = orchestra.member(CLIENT).latest?.client;
    if (client === undefined) return `${CLIENT} has not reported yet`;
    const seen = look(client);
    const { failed, sent, firstError } = client.tally;
    if (seen === null || failed === 0) return seen;
    return `${seen}, and ${failed} of ${sent} requests failed: ${firstError}`;
  };
}
