import { test } from 'node:test';

import { missing } from '../../../testkit/system/needs.ts';
import { realCluster } from './real-cluster.ts';

/*
 * The page beside real processes, between which the kernel drops all traffic. See page-in-chromium.ts.
 */

const [lacking] = missing(['root', 'ip', 'iptables', 'nsenter']);
if (lacking !== undefined) console.log(`SKIPPED: the page beside a real cut, because ${lacking}`);

void test(
  'in a real cut, what is out of reach stays listed',
  { skip: lacking ?? false },
  async (t) => {
    const { click, machines, members, operator, photograph, shows } = await realCluster(t, 3);
    const [near, ...far] = machines;
    const [waiter, writer, other] = members;
    const network = 'acme';
    for (const member of [writer!, other!]) await member.ask({ do: 'join', network });
    await writer!.ask({ do: 'write', network, table: 'plans', entries: 3, bytes: 4 });
    for (const member of [other!, writer!]) await member.ask({ do: 'leave', network });
    await shows('#networks', /acme 2 machines keeper m2 on \S+ keeper m3 on \S+ shop 3 machines/);
    await click('.browser button', 'plans');

    for (const machine of far)
      await Promise.all([near!.dropFrom(machine), machine.dropFrom(near!)]);
    await shows('#verdict', /SPLIT.* m2 m3 \| m1: UDP and TCP are blocked/);
    await shows('.browser', /^acme\/plans kept 3 .* key-2 "xxxx" m2$/);
    await photograph('real-split', 1280, 'light');

    for (const machine of far) await machine.dropFrom(operator);
    await waiter!.ask({ do: 'join', network });
    await shows('#networks', /acme no copy in reach silent m2 .* silent m3 .* joining m1 /);
    await shows('#verdict', /CUT OFF from 2 of 3 .* acme are out of reach, not gone/);
    await shows('.browser', /^acme\/plans last known 3 .* no answer from m2, m3$/);
    await photograph('real-cut', 1280, 'light');

    for (const machine of machines) await machine.heal();
    await shows('.browser', /^acme\/plans 3 .* As m1 .* key-2 "xxxx" m2$/);
    await shows('#timeline', /^(?!(.*fail m2 ){2}).*join m2 .*fail m2 .*join m2 /);
  },
);
