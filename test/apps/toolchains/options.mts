// Must compile under the settings that `tsc --init` writes. It is never run.
import { ConsoleLogger, Logger, type LoggerService } from '@nestjs/common';
import * as Sentry from '@sentry/core';
import { Ajv } from 'ajv';
import { joinCluster, json, NetworkDB, type TableCodec } from 'networkdb';
import { etcd } from 'networkdb/etcd';
import { Memberlist } from 'networkdb/memberlist';
import type { Registry } from 'networkdb/registry';
import * as yup from 'yup';

const { env } = process;
declare const service: LoggerService;
for (const logger of [
  new Logger('cluster'),
  new ConsoleLogger(),
  service,
  Sentry.logger,
  undefined,
]) {
  const options = { logger, nodeName: env.HOSTNAME, encryption: { keyFile: env.KEY_FILE } };
  await joinCluster('shop', { ...options, seeds: env.SEEDS, tables: { file: env.TABLES } });
  await NetworkDB.create(options);
  await Memberlist.create(options);
  etcd('http://127.0.0.1:2379', { logger, password: env.PASSWORD });
}
await NetworkDB.create({ logger: { log() {}, warn: (text) => text.trim(), error() {} } });
await NetworkDB.create({ logger: { debug() {}, info() {}, warn: ({ code }) => code, error() {} } });
// @ts-expect-error -- a misspelt option is still refused
await joinCluster('shop', { tables: { flie: env.TABLES } });

// These settings include the DOM's `RequestInit`, which has no dispatcher.
declare const orders: Registry<{ url: string }>;
await orders.fetch('/', { dispatcher: { dispatch: () => true } });

export const codecs: TableCodec<{ on: boolean }>[] = [
  json(new Ajv().compile<{ on: boolean }>({})),
  json(yup.object({ on: yup.boolean().required() })),
];
