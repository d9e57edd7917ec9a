import { join } from 'node:path';

import { hostOfNode, nameOfNode, NODE_NUMBERS, podPrefixOf, routesToPods } from './addresses.ts';
import { CERTIFICATE, CONTROL_HOST, KUBECONFIG, writeConfig } from './control-plane.ts';
import { run, serve, shell, untilItWorks } from './programs.ts';
import { isolate } from './sandbox.ts';
import { TOOLS } from './tools.ts';

/*
 * The first program of a Kubernetes node, in a sandbox inside that of the control plane. It runs containerd and the
 * kubelet until the node loses power. Pods reach those of other nodes through plain routes.
 */

const [home = '', number = '', images = ''] = process.argv.slice(2);
const node = Number(number);

await isolate(home, nameOfNode(node));
await untilItWorks(['ip', 'link', 'show', 'eth0']);
await shell(`ip address add ${hostOfNode(node)}/24 dev eth0; ip link set eth0 up
  ${routesToPods(NODE_NUMBERS.filter((other) => other !== node))}
  echo 1 > /proc/sys/net/ipv4/ip_forward`);
await startContainerd();
await run(['ctr', '--namespace=k8s.io', 'images', 'import', images]);
startKubelet();

async function startContainerd(): Promise<void> {
  // Few addresses, so that a new pod soon gets the address of an old one.
  const range = {
    subnet: `${podPrefixOf(node)}.0/24`,
    gateway: `${podPrefixOf(node)}.1`,
    rangeStart: `${podPrefixOf(node)}.10`,
    rangeEnd: `${podPrefixOf(node)}.19`,
  };
  const bridge = { type: 'bridge', bridge: 'pods', isDefaultGateway: true, hairpinMode: true };
  writeConfig('/etc/kubernetes/cni/pods.conflist', {
    cniVersion: '1.0.0',
    name: 'pods',
    plugins: [{ ...bridge, ipam: { type: 'host-local', ranges: [[range]] } }],
  });
  const config = `version = 2
    [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "pause:1"
    disable_apparmor = true
    restrict_oom_score_adj = true
    [plugins."io.containerd.grpc.v1.cri".cni]
    bin_dir = "${join(TOOLS, 'debian/usr/lib/cni')}"
    conf_dir = "/etc/kubernetes/cni"`;
  serve('containerd', { config: writeConfig('/etc/kubernetes/containerd.toml', config) });
  await untilItWorks(['ctr', 'version']);
}

function startKubelet(): void {
  const config = writeConfig('/etc/kubernetes/kubelet.json', {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
    cgroupDriver: 'cgroupfs',
    clusterDNS: [CONTROL_HOST],
    clusterDomain: 'cluster.local',
    resolvConf: '',
    authentication: { webhook: { enabled: false }, x509: { clientCAFile: CERTIFICATE } },
    authorization: { mode: 'AlwaysAllow' },
    volumePluginDir: '/run/volume-plugins',
    // The machine's disk and memory are not the test's business, and an image could not be pulled again.
    evictionHard: { 'memory.available': '1Mi' },
    imageGCHighThresholdPercent: 100,
    failSwapOn: false,
    oomScoreAdj: 0,
    makeIPTablesUtilChains: false,
  });
  serve('kubelet', { config, kubeconfig: KUBECONFIG, 'node-ip': hostOfNode(node) });
}
