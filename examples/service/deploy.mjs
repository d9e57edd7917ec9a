// Deploys with Docker Compose and loses no request: new containers start before the old ones stop.
import { execFileSync } from 'node:child_process';

const docker = (...args) =>
  execFileSync('docker', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'inherit'] });
// With --all, or a stopped container would come back with the old image, and stay.
const containers = () => docker('compose', 'ps', '--all', '--quiet', 'shop').match(/\S+/g) ?? [];
function remove(ids) {
  if (ids.length > 0) for (const command of ['stop', 'rm']) docker(command, ...ids);
}

const { shop } = JSON.parse(docker('compose', 'config', '--format', 'json')).services;
const old = containers();
const scale = `shop=${old.length + shop.deploy.replicas}`;
try {
  docker('compose', 'up', '--build', '--wait', '--no-recreate', '--scale', scale, 'shop');
} catch {
  const added = containers().filter((id) => !old.includes(id));
  if (added.length > 0)
    execFileSync('docker', ['logs', '--tail=30', added[0]], { stdio: 'inherit' });
  remove(added);
  console.error('The deploy has failed. The old containers stay.');
  process.exit(1);
}
remove(old);
