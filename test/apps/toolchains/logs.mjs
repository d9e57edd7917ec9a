// Logs a failed listener through the logger that the argument names. Its error comes from a transform of zod.
import { json, NetworkDB } from 'networkdb';
import pino from 'pino';
import winston from 'winston';
import { z } from 'zod';

const loggers = {
  pino: () => pino(),
  winston: () => winston.createLogger({ transports: [new winston.transports.Console()] }),
  'winston-child': () => loggers.winston().child({ service: 'shop' }),
  nest: async () => new (await import('@nestjs/common')).Logger('cluster'),
  async sentry() {
    const Sentry = await import('@sentry/core');
    // Without a DSN, the client sends nothing.
    const beforeSendLog = (log) => void console.log(JSON.stringify(log));
    Sentry.setCurrentClient(
      new Sentry.Client({ integrations: [], enableLogs: true, beforeSendLog }),
    );
    return Sentry.logger;
  },
};
const db = await NetworkDB.create({
  bindAddress: '127.0.0.1',
  bindPort: 0,
  encryption: { keys: process.env.CLUSTER_KEYS?.split(',') ?? [] },
  logger: await loggers[process.argv[2]](),
});
const network = await db.joinNetwork('app');
network.table('links', json()).set('api', 'no scheme');
const onUnreadable = async ({ error }) => {
  throw error.cause;
};
const schema = z.string().transform((text) => new URL(text).href);
network.table('links', json(schema), { onUnreadable }).get('api');
await new Promise((resolve) => db.once('warning', resolve));
await db.close();
