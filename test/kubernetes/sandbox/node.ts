import { join } from 'node:path';

import {
  CERTIFICATE,
  KUBECONFIG,
  NODE_HOST,
  POD_NETWORK,
  PRIVATE_KEY,
  SERVICE_NETWORK,
  writeConfig,
} from './control-plane.ts';
import { run, serve, shell, untilItWorks } from './programs.ts';
import { TOOLS } from './tools.ts';

/*
 * Makes the sandbox a Kubernetes node beside its control plane: controllers, scheduler, containerd, kubelet, kube-proxy
 * and CoreDNS. Nothing enforces a NetworkPolicy or provisions volumes.
 */

/** As in most clusters. It also holds for the answer that a name does not exist. */
const DNS_CACHE_SECONDS = 30;

/** @param images - an archive from `docker save`, with the image `pause:1` */
export async function startNode(images: string): Promise<void> {
  await shell(`ip route add ${SERVICE_NETWORK} dev pods
    echo 1 > /proc/sys/net/ipv4/ip_forward; echo 1 > /proc/sys/net/bridge/bridge-nf-call-iptables`);
  const alone = { kubeconfig: KUBECONFIG, 'leader-elect': false, 'secure-port': 0 };
  serve('kube-scheduler', alone);
  serve('kube-controller-manager', {
    ...alone,
    'root-ca-file': CERTIFICATE,
    'service-account-private-key-file': PRIVATE_KEY,
    'flex-volume-plugin-dir': '/run/volume-plugins',
  });
  await startContainerd();
  await run(['ctr', '--namespace=k8s.io', 'images', 'import', images]);
  startKubelet();
  serve('kube-proxy', {
    kubeconfig: KUBECONFIG,
    'proxy-mode': 'nftables',
    'cluster-cidr': POD_NETWORK,
    // These zeros leave the settings of the machine alone.
    'oom-score-adj': 0,
    'conntrack-max-per-core': 0,
    'conntrack-tcp-timeout-established': 0,
    'conntrack-tcp-timeout-close-wait': 0,
  });
  startDns();
  await untilItWorks(['kubectl', 'wait', '--for=condition=Ready', 'node/node']);
  await untilItWorks(['kubectl', 'get', 'serviceaccount', 'default']);
}

async function startContainerd(): Promise<void> {
  // Few addresses, so that a new pod soon gets the address of an old one.
  const range = {
    subnet: POD_NETWORK,
    gateway: NODE_HOST,
    rangeStart: '10.77.0.10',
    rangeEnd: '10.77.0.25',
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
    clusterDNS: [NODE_HOST],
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
  serve('kubelet', { config, kubeconfig: KUBECONFIG, 'node-ip': NODE_HOST });
}

function startDns(): void {
  const config = `.:53 {
    bind ${NODE_HOST}
    kubernetes cluster.local {
      kubeconfig ${KUBECONFIG} sandbox
      ttl ${DNS_CACHE_SECONDS}
    }
    cache ${DNS_CACHE_SECONDS}
    loadbalance
  }`;
  serve('coredns', { conf: writeConfig('/etc/kubernetes/Corefile', config) });
}
