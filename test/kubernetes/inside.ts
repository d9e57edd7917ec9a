import { leaders } from './leaders/suite.ts';
import { isolate } from './sandbox/sandbox.ts';
import { compose } from './service/compose.ts';
import { crashingDeployment, crashingStatefulset } from './service/crashes.ts';
import { image } from './service/image.ts';
import { deployment, statefulset } from './service/kubernetes.ts';
import { machines } from './service/machines.ts';
import { rollouts } from './service/rollouts.ts';
import { upgradedDeployment, upgradedStatefulset } from './service/upgrades.ts';
import type { Stage } from './stage.ts';

/* Plays one suite inside its sandbox. Its end is the end of everything that it has started. */

const SUITES: Record<string, (stage: Stage) => Promise<void>> = {
  leaders,
  image,
  compose,
  deployment,
  machines,
  rollouts,
  statefulset,
  'crashing-deployment': crashingDeployment,
  'crashing-statefulset': crashingStatefulset,
  'upgraded-deployment': upgradedDeployment,
  'upgraded-statefulset': upgradedStatefulset,
};

const [home = '', suite = '', shared = '', form] = process.argv.slice(2);
const step: Stage['step'] = async (name, act) => {
  const startedAt = performance.now();
  const say = (verdict: string, detail: string): void => {
    const seconds = Math.round((performance.now() - startedAt) / 1_000);
    console.log(
      `${verdict.padEnd(4)} ${suite}: ${name} (${[`${seconds} s`, detail].filter(Boolean).join(', ')})`,
    );
  };
  try {
    const detail = await act();
    say('ok', typeof detail === 'string' ? detail : '');
  } catch (error) {
    say('FAIL', '');
    throw error;
  }
};

try {
  await isolate(home);
  await SUITES[suite]!({ home, shared, isShort: form === 'short', step });
  process.exit(0);
} catch (error) {
  console.error(error instanceof Error ? error.stack : error);
  process.exit(1);
}
