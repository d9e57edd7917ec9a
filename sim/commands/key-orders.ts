import type { Command } from '../../testkit/report/command.ts';
import { numberOf } from '../../testkit/report/command.ts';
import { WAYS } from '../key-orders/model.ts';
import { searchKeyOrders } from '../key-orders/search.ts';
import { searchVisits } from '../key-orders/visits.ts';

/** Checks the invariants of the key table in every order of events. */
export const keyOrders: Command = {
  name: 'key-orders',
  summary: 'checks a change of key in every order of steps, rotations, restarts and lost messages',
  help: `  --members N     members of the cluster, 2 or 3; default 2
  --depth N       most events between the operator's steps, default 4

Each further event takes about five times as long.
`,
  options: { members: { type: 'string' }, depth: { type: 'string' } },
  run: async (values) => {
    const members = numberOf(values, 'members', 2, { min: 2, max: 3 });
    const depth = numberOf(values, 'depth', 4, { min: 0, max: 12 });
    let hasFailed = false;
    const search = { members, depth };
    for (const way of [...WAYS, 'visits'] as const) {
      // The visitor is one of the members.
      const { failures, states } =
        way === 'visits'
          ? searchVisits({ ...search, members: members - 1 })
          : searchKeyOrders({ ...search, way });
      process.stdout.write(`${way}: ${states} states, ${failures.length} failed\n`);
      for (const problem of new Set(failures.map((failure) => failure.problem))) {
        const { events, state } = failures.find((failure) => failure.problem === problem)!;
        const lines = [`${problem}, after: ${events.join('; ')}`, ...state.split('\n')];
        process.stdout.write(lines.map((line) => `  ${line}\n`).join(''));
      }
      hasFailed ||= failures.length > 0;
    }
    return hasFailed ? 1 : 0;
  },
};
