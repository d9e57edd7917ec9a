/** Uses two nodes without waiting for any time to pass. Returns what arrived. */
exports.talk = async ({ json, NetworkDB }) => {
  const options = {
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys: process.env.CLUSTER_KEYS?.split(',') ?? [] },
  };
  const [a, b] = [await NetworkDB.create(options), await NetworkDB.create(options)];
  await b.join([`127.0.0.1:${a.localMember.port}`]);
  const [here, there] = [await a.joinNetwork('app'), await b.joinNetwork('app')];
  here.service('double', json()).serve((n) => 2 * n);
  const results = [];
  for (const network of [here, here, there]) {
    results.push(await network.service('double', json()).call(a.name, 21));
  }
  const watch = here.channel('news', json()).watch();
  await there.channel('news', json()).publish('hello');
  results.push((await watch.next()).value.message);
  there.table('values', json()).set('key', 'shared');
  await there.flush();
  results.push(here.table('values', json()).get('key'));
  await b.leave();
  await Promise.all([a.close(), b.close()]);
  return results.join(' ');
};

/** Lets an hour pass in the simulator. Returns the number of members. */
exports.simulateHour = async ({ simulate }) => {
  const { value } = await simulate({ nodes: 2 }, async (world) => {
    await world.sleep(3_600_000);
    return world.node('n1').db.members().length;
  });
  return value;
};
