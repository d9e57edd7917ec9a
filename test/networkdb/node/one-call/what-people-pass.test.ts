import assert from 'node:assert/strict';
import { test } from 'node:test';

import { joinCluster } from '../../../../src/index.ts';
import { optionPaths, resolveNetworkDBConfig } from '../../../../src/networkdb/config.ts';
import type {
  ClusterOptions,
  ClusterPlan,
} from '../../../../src/networkdb/node/one-call/cluster-options.ts';
import { planCluster } from '../../../../src/networkdb/node/one-call/cluster-options.ts';
import { readClusterEnvironment } from '../../../../src/memberlist/config/environment.ts';
import { withOptionVariables } from '../../../../src/networkdb/node/seeds-variable.ts';

const CLUSTER_KEYS = 'ab'.repeat(32);

function plan(variables: NodeJS.ProcessEnv, options: ClusterOptions = {}): ClusterPlan {
  const { env } = process;
  process.env = variables;
  try {
    return planCluster(withOptionVariables(options), readClusterEnvironment());
  } finally {
    process.env = env;
  }
}

test('variables may have the quotes and comments of an env file', () => {
  const { options, literalValues } = plan({
    CLUSTER_KEYS: `"${CLUSTER_KEYS}" # the same everywhere`,
    NETWORKDB_PORTS: "'8000-8031'  # ours",
    NETWORKDB_SILENT_SEEDS: '"ignore"\r',
    NETWORKDB_LABEL: "ann's#1",
  });
  assert.deepEqual(
    [options.encryption?.keys, options.bindPorts, options.silentSeeds, literalValues],
    [[CLUSTER_KEYS], { from: 8000, to: 8031 }, 'ignore', []],
  );
});

test('NETWORKDB_MACHINE names the machine unless the option does, and its error names the variable', () => {
  const variables = { NETWORKDB_MACHINE: '"node-7"\r' };
  assert.equal(plan(variables).options.machine, 'node-7');
  assert.equal(plan(variables, { machine: 'own' }).options.machine, 'own');
  assert.equal(plan({ NETWORKDB_MACHINE: '' }).options.machine, undefined);
  assert.throws(() => plan({ NETWORKDB_MACHINE: 'm'.repeat(129) }), {
    code: 'ERR_CONFIG_INVALID',
    message: /NETWORKDB_MACHINE/,
  });
});

test('a label or path keeps its quotes and comment, with a warning unless an option replaces it', () => {
  const variables = {
    NETWORKDB_LABEL: '"shop"',
    NETWORKDB_TABLES_FILE: 'tables # kept',
    NETWORKDB_KEY_FILE: "'keys'",
  };
  const { options, literalValues } = plan(variables);
  assert.deepEqual(
    [options.label, options.tables?.file, options.encryption?.keyFile],
    Object.values(variables),
  );
  assert.deepEqual(
    literalValues.map((text) => text.split(' ')[0]),
    Object.keys(variables),
  );
  assert.deepEqual(plan({ NETWORKDB_LABEL: '"shop"' }, { label: 'blog' }).literalValues, []);
});

test('seeds of only quotes, commas or a comment count as empty', () => {
  for (const seeds of ['""', ',', '","', '"",""', '# none yet']) {
    assert.equal(plan({ NETWORKDB_SEEDS: seeds }).seeds, null);
    assert.equal(plan({}, { seeds }).seeds, null);
    assert.throws(
      () => plan({ CLUSTER_KEYS, NETWORKDB_SEEDS: seeds }, { silentSeeds: 'wait' }),
      /NETWORKDB_SEEDS: must be filled in/,
    );
  }
});

test('errors name text in place of a number, an undefined tag, and a schedule without a key', async () => {
  const encryption = { rotateEveryMs: 3_600_000 };
  for (const [options, cause] of [
    [{ gossip: { intervalMs: '100' } }, /gossip.intervalMs: .*a number, not text/],
    [{ bindPort: '8000' }, /bindPort: .*a number, not text/],
    [{ tags: { role: 'api', zone: undefined } }, /the tag "zone" is undefined/],
    [{ encryption }, /rotateEveryMs needs a first key/],
  ] as const)
    assert.throws(() => resolveNetworkDBConfig(options as never), cause);
  assert.throws(() => plan({}, { encryption }), /CLUSTER_KEYS: must be set with .*rotateEveryMs/);
  await assert.rejects(joinCluster('shop', { timeoutMs: '100' as never }), /a number, not text/);
});

test('an option that is undefined has its default, in every profile', () => {
  for (const profile of ['lan', 'wan', 'local'] as const) {
    const given = { profile, encryption: { keys: [CLUSTER_KEYS] } };
    const groups: Record<string, object | undefined> = {};
    for (const [name = '', field] of optionPaths().map((path) => path.split('.'))) {
      if (name !== 'bindPorts')
        groups[name] = field === undefined ? groups[name] : { ...groups[name], [field]: undefined };
    }
    const encryption = { ...groups['encryption'], ...given.encryption };
    assert.deepEqual(
      resolveNetworkDBConfig({ ...groups, profile, encryption }),
      resolveNetworkDBConfig(given),
    );
  }
});
