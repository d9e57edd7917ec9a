import { NetworkDB, utf8 } from '../../../src/index.ts';

/* Saves one setting in a tables file, and lives until it is killed: `node file-holder.js PATH`. */

const [, , file = ''] = process.argv;
const db = await NetworkDB.create({ bindAddress: '127.0.0.1', bindPort: 0, tables: { file } });
(await db.joinNetwork('prod')).table('t', utf8(), { lifetime: 'network' }).set('first', '1');
