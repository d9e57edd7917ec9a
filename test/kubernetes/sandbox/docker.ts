import { writeConfig } from './control-plane.ts';
import { serve, untilItWorks } from './programs.ts';

/** Starts a Docker engine in the sandbox. Its socket has the usual path, in the sandbox's own `/run`. */
export async function startDocker(): Promise<void> {
  serve('dockerd', {
    'config-file': writeConfig('/etc/docker/daemon.json', {}),
    'exec-opt': 'native.cgroupdriver=cgroupfs',
    'oom-score-adjust': 0,
  });
  await untilItWorks(['docker', 'version']);
}
