/**
 * Whether an interface leads only to containers or virtual machines on this host. Their tools use fixed names, which
 * is all that tells them from a real network on macOS and Windows.
 */
export function isVirtualNetwork(name: string): boolean {
  return VIRTUAL_NAMES.some((pattern) => pattern.test(name));
}

const VIRTUAL_NAMES = [
  // Linux: Docker, Podman, Kubernetes, libvirt, LXC, Incus and Multipass
  /^(docker|br-[\da-f]{12}$|podman|cni|flannel|virbr|lxcbr|lxdbr|incusbr|mpqemubr)/,
  // Linux: the pod networks of Cilium, Calico, Weave, Antrea, OVN and kube-router, and the addresses of Services
  /^(cilium_|cali|tunl0$|vxlan(-v6)?\.calico|weave$|antrea-|ovn-k8s-|kube-|nodelocaldns$)/,
  // macOS and Linux: VMware, VirtualBox, Parallels, and the bridges of macOS's own hypervisor
  /^(vmnet|vboxnet|vnic|vmenet|bridge1\d\d$)/,
  // Windows. A switch of Hyper-V with another name may be the real network.
  /^vEthernet \((WSL|Default Switch|DockerNAT|nat\))/i,
  /^(VirtualBox Host-Only|VMware Network Adapter)/i,
];
