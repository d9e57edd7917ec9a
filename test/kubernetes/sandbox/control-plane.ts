import type { ChildProcess } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

import { run, serve, shell, untilItWorks } from './programs.ts';

/** Addresses of the sandbox's own network. The nodes are plugged into the control plane's bridge. */
export const CONTROL_HOST = '10.77.0.1';
export const BRIDGE = 'nodes';
export const POD_NETWORK = '10.76.0.0/16';
export const SERVICE_NETWORK = '10.78.0.0/24';
export const API_PORT = 6443;
export const ETCD_PORT = 2379;

/** One certificate and its key serve all components. */
export const CERTIFICATE = '/etc/kubernetes/tls.crt';
export const PRIVATE_KEY = '/etc/kubernetes/tls.key';
export const KUBECONFIG = '/etc/kubernetes/admin.json';

/** A server that can be killed and started again. */
export class Server {
  readonly #spawn: () => ChildProcess;
  readonly #check: readonly string[];
  #child: ChildProcess | null = null;

  /** @param check - a command that succeeds once the server is ready */
  constructor(spawn: () => ChildProcess, check: readonly string[]) {
    this.#spawn = spawn;
    this.#check = check;
  }

  async start(): Promise<void> {
    this.#child = this.#spawn();
    await untilItWorks(this.#check);
  }

  async kill(): Promise<void> {
    const exited = once(this.#child!, 'exit');
    this.#child!.kill('SIGKILL');
    await exited;
  }
}

/** Starts etcd and the API server, and points kubectl at it. */
export async function startControlPlane(): Promise<{ etcd: Server; apiServer: Server }> {
  const token = randomUUID();
  const tokens = writeConfig('/etc/kubernetes/tokens.csv', `${token},admin,admin,system:masters\n`);
  writeConfig(KUBECONFIG, kubeconfig(`https://${CONTROL_HOST}:${API_PORT}`, token));
  process.env['KUBECONFIG'] = KUBECONFIG;
  // The bridge keeps its hardware address while nodes come and go only if it is given one.
  await shell(`ip link add ${BRIDGE} address 02:77:00:00:00:01 type bridge
    ip address add ${CONTROL_HOST}/24 dev ${BRIDGE}; ip link set ${BRIDGE} up
    openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=sandbox \\
      -addext subjectAltName=IP:${CONTROL_HOST},IP:127.0.0.1 -keyout ${PRIVATE_KEY} -out ${CERTIFICATE}`);
  const etcdUrl = `http://127.0.0.1:${ETCD_PORT}`;
  const etcd = new Server(
    () => serve('etcd', { 'data-dir': '/run/etcd-data' }),
    ['etcdctl', 'endpoint', 'health'],
  );
  const options = {
    'etcd-servers': etcdUrl,
    'advertise-address': CONTROL_HOST,
    'service-cluster-ip-range': SERVICE_NETWORK,
    'authorization-mode': 'RBAC',
    'token-auth-file': tokens,
    'tls-cert-file': CERTIFICATE,
    'tls-private-key-file': PRIVATE_KEY,
    'service-account-issuer': 'sandbox',
    'service-account-key-file': CERTIFICATE,
    'service-account-signing-key-file': PRIVATE_KEY,
    'kubelet-client-certificate': CERTIFICATE,
    'kubelet-client-key': PRIVATE_KEY,
    'kubelet-preferred-address-types': 'InternalIP',
  };
  const apiServer = new Server(
    () => serve('kube-apiserver', options),
    ['kubectl', 'get', '--raw=/readyz'],
  );
  await etcd.start();
  await apiServer.start();
  return { etcd, apiServer };
}

export async function kubectl(...args: readonly string[]): Promise<string> {
  return run(['kubectl', ...args]);
}

export async function apply(object: object): Promise<void> {
  await run(['kubectl', 'apply', '-f', '-'], { input: JSON.stringify(object) });
}

export function kubeconfig(server: string, token: string): object {
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'sandbox', cluster: { server, 'certificate-authority': CERTIFICATE } }],
    users: [{ name: 'user', user: { token } }],
    contexts: [{ name: 'sandbox', context: { cluster: 'sandbox', user: 'user' } }],
    'current-context': 'sandbox',
  };
}

/** Writes text, or an object as JSON. @returns the path */
export function writeConfig(path: string, content: string | object): string {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, typeof content === 'string' ? content : JSON.stringify(content));
  return path;
}
