/* Where the processes of a side listen. These addresses exist only in the side's own network namespaces. */

/** The backends share a host with the registry's server. */
export const BACKEND_HOST = '10.0.0.1';
export const GATEWAY_HOSTS: readonly string[] = ['10.0.0.2', '10.0.0.3'];

/** Of etcd, Consul, and HAProxy's runtime API. */
export const SERVER_PORT = 2_000;
/** Requests and their answers use these. The first is for gateways, and each new backend takes the next one. */
export const REQUEST_PORTS = { first: 3_000, last: 3_020 } as const;
