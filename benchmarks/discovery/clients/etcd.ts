import type { EtcdSettings } from '../sides.ts';
import type { Client, Connect, Place } from './client.ts';
import { deregisterThenClose, retry, roundRobin, SERVICE } from './client.ts';
import type { Etcd, Lease } from './etcd3.ts';
import { copyFolder, importEtcd3 } from './etcd3.ts';

/* A backend holds a key on a lease, and deletes the key while its own check fails. A gateway watches the keys. */

/** As often as our registry checks by default. */
const CHECK_MS = 1_000;

export function importEtcd({ leaseSeconds }: EtcdSettings, place: Place): Connect {
  const connect = importEtcd3(place.folder);
  return () => Promise.resolve(clientOf(connect(place.serverPort), leaseSeconds));
}

function clientOf(etcd: Etcd, leaseSeconds: number): Client {
  let lease: Lease | null = null;
  let [key, isListed, isStopping] = ['', false, false];
  let checkNow = (): void => undefined;

  const newLease = (): Lease => {
    const granted = etcd.lease(leaseSeconds);
    granted.on('lost', () => {
      if (lease !== granted) return;
      [lease, isListed] = [null, false];
      checkNow();
    });
    return granted;
  };
  const unlist = (): Promise<unknown> => etcd.delete().key(key).exec();
  const report = async (port: number, isHealthy: boolean): Promise<void> => {
    if (isStopping || isHealthy === isListed) return;
    await (isHealthy ? (lease ??= newLease()).put(key).value(`${port}`).exec() : unlist());
    isListed = isHealthy;
  };
  const keepListed = async (port: number, isHealthy: () => boolean): Promise<void> => {
    while (!isStopping) {
      await retry(() => report(port, isHealthy()));
      await new Promise<void>((resolve) => setTimeout((checkNow = resolve), CHECK_MS));
    }
  };

  return {
    register(port, isHealthy) {
      key = `${SERVICE}/${port}`;
      void keepListed(port, isHealthy);
    },
    stop(close) {
      isStopping = true;
      lease?.release();
      return deregisterThenClose(unlist, close);
    },
    follow(onList) {
      const { update, pick } = roundRobin(onList);
      void copyFolder(etcd, SERVICE, Number, (copy) => update([...copy.values()]));
      return pick;
    },
  };
}
