import { joinCluster, json } from 'networkdb';
import { registry } from 'networkdb/registry';

import { addressesIn, addressOf } from './addresses.mjs';
import { readArguments, USAGE } from './arguments.mjs';
import { listenForScrapes } from './metrics.mjs';
import { ProxyFile } from './proxy-file.mjs';

/* Keeps the instances of services in a file for a proxy or for Prometheus. See docs/run/proxies.md. */

/** @param {NonNullable<ReturnType<typeof readArguments>>} settings */
async function main(settings) {
  const { services, format, failOpen, metricsPort } = settings;
  const file = new ProxyFile(settings.file, settings.reload);
  const bindAddress = process.env.GOSSIP_HOST;
  const scrapes = metricsPort === null ? null : await listenForScrapes(metricsPort, bindAddress);
  const { db, network } = await joinCluster(settings.network, { bindAddress });
  scrapes?.serve(db);
  db.drain(); // this member does no work, so it must own no shards
  const stop = () => {
    scrapes?.close();
    db.stop(() => file.close()).catch(console.error);
  };
  process.on('SIGTERM', stop).on('SIGINT', stop);

  /**
   * The addresses of the services that have had an instance since the start. A member that starts while its seeds are
   * down is ready, but knows nothing. So the other services keep what the file had.
   *
   * @type {Map<string, string[]>}
   */
  const known = new Map();

  function write() {
    if (known.size === 0 && file.initialText !== '') return;
    const upstreams = services.map((name) => ({
      name,
      addresses: known.get(name) ?? addressesIn(file.initialText, format, name),
    }));
    file.update(format.render(upstreams));
  }

  for (const name of services) {
    registry(network, name, json(), { failOpen }).subscribe((instances) => {
      const all = instances.map((value) => addressOf(Object(value).url));
      const addresses = [...new Set(all.filter((address) => address !== null))].sort();
      if (all.includes(null))
        console.error(
          `${name}: a url is not http://IP:PORT, and is left out. See: networkdb services ${name}`,
        );
      if (addresses.length > 0 || known.has(name)) {
        known.set(name, addresses);
        console.log(`${name}: ${addresses.join(' ') || 'no instance'}`);
      } else {
        console.log(`${name}: no instance yet, so it keeps any addresses that the file has`);
      }
      queueMicrotask(write); // after all services have reported
    });
  }
}

try {
  const settings = readArguments(process.argv.slice(2));
  if (settings === null) console.log(USAGE);
  else await main(settings);
} catch (error) {
  console.error(`${error.message}\nSee --help.`);
  process.exit(2);
}
