const { json, NetworkDB } = require('networkdb');

/** Shares a value between two nodes. Returns it, and the name of an error. */
exports.share = async () => {
  const options = {
    bindAddress: '127.0.0.1',
    bindPort: 0,
    encryption: { keys: process.env.CLUSTER_KEYS?.split(',') ?? [] },
  };
  const [a, b] = [await NetworkDB.create(options), await NetworkDB.create(options)];
  await b.join([`127.0.0.1:${a.localMember.port}`]);
  const [here, there] = [await a.joinNetwork('app'), await b.joinNetwork('app')];
  there.table('values', json()).set('small', 'shared');
  there.table('values', json()).set('large', 'x'.repeat(50_000));
  await there.flush();
  const value = here.table('values', json()).get('small');
  await Promise.all([a.close(), b.close()]);
  return [value, await a.join([]).catch((error) => error.name)];
};
