import assert from 'node:assert/strict';
import { join } from 'node:path';

import { LAST_RELEASE } from '../../../testkit/released.ts';
import { kubectl } from '../sandbox/control-plane.ts';
import type { Stage } from '../stage.ts';
import { IdleTenants } from './idle-tenants.ts';
import { RELEASED_IMAGE, releasedProjectIn } from './image.ts';
import { askOps, pods, Shop } from './shop.ts';

/* Follows docs/run/upgrading.md, from the last release's example and manifests to today's image, and back. */

export async function upgradedDeployment(stage: Stage): Promise<void> {
  await play(stage, 'deployment');
}

/** Each pod opens the tables file that the other release has written. */
export async function upgradedStatefulset(stage: Stage): Promise<void> {
  await play(stage, 'statefulset');
}

async function play(stage: Stage, kind: 'deployment' | 'statefulset'): Promise<void> {
  const manifests = join(releasedProjectIn(stage.shared), 'kubernetes');
  const shop = await Shop.start(stage, kind, { manifests, image: RELEASED_IMAGE });
  const tenants = new IdleTenants();
  await stage.step('idle tenants', () => tenants.visit('first'));
  await stage.step('a backup', async () => {
    const [pod] = await pods();
    const backup = await kubectl('exec', pod!.metadata.name, '--', 'networkdb', 'export');
    assert.match(backup, /"table":"settings"/);
  });
  await shop.change(`the upgrade from ${LAST_RELEASE}`, 'orderly', async () => {
    await shop.beginRelease('shop:1', {});
    await shop.settled();
  });
  await stage.step('half of the tenants change their plan', () => tenants.visit('second', 10));
  await shop.change(`going back to ${LAST_RELEASE}`, 'orderly', async () => {
    await shop.beginRelease(RELEASED_IMAGE, {});
    await shop.settled();
    for (const pod of await pods())
      assert.ok((await askOps(pod, 'metrics')).includes(`version="${LAST_RELEASE}.`));
  });
  await stage.step('every tenant has its plan', () => tenants.visit('third'));
}
