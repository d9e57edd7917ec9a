import { randomUUID } from 'node:crypto';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { deserialize, serialize } from 'node:v8';

import type { Context } from 'moleculer';
import { Errors, Serializers, ServiceBroker } from 'moleculer';

import { NetworkTransporter } from '../examples/drivers/moleculer-transporter.ts';
import type { Host } from '../host.ts';

/** Moleculer 0.14 passes a stream as the parameters, and 0.15 beside them. */
const IS_0_14 = ServiceBroker.MOLECULER_VERSION.startsWith('0.14');
const inputOf = (ctx: Context): unknown => Reflect.get(ctx, 'stream') ?? ctx.params;

/** As JSON, a large buffer blocks the event loop for seconds. On a busy machine its member would count as failed. */
class BinarySerializer extends Serializers.Base {
  override serialize = (packet: unknown): Buffer => serialize(packet);
  override deserialize = (bytes: Buffer | string): object => deserialize(bytes as Buffer) as object;
}

/** A broker with one service, which is named after the role. All of them share the events of the group `mail`. */
export async function startMoleculer({ role, network, redis, hear }: Host) {
  const open = (namespace = '') =>
    new ServiceBroker({
      namespace,
      nodeID: `${role}-${randomUUID()}`,
      logger: false,
      skipProcessEventRegistration: true,
      retryPolicy: { enabled: true },
      serializer: process.env['SERIALIZER'] === 'binary' ? new BinarySerializer() : 'JSON',
      transporter: network ? new NetworkTransporter(network) : { type: 'Redis', options: redis },
    });
  const broker = open();
  const send = (action: string, stream: Readable): Promise<unknown> =>
    IS_0_14 ? broker.call(action, stream) : broker.call(action, {}, { stream } as object);
  const upload = new PassThrough();
  const actions = {
    echo: inputOf,
    size: async (ctx: Context) => (await buffer(inputOf(ctx) as Readable)).length,
    fail() {
      throw new Errors.MoleculerClientError('out of stock', 409, 'NO_STOCK', { sku: 7 });
    },
    /** Like the upload in Moleculer's manual, it does not listen for errors of its stream. */
    save(ctx: Context) {
      const params = inputOf(ctx) as Readable;
      hear('upload', 'began');
      params.on('close', () => hear('upload', 'closed'));
      return new Promise((resolve) => params.pipe(new PassThrough().resume()).on('end', resolve));
    },
    endless: () => new PassThrough(),
    hang() {
      hear('hanging', role);
      return new Promise(() => {});
    },
  };
  const ordered = { group: 'mail', handler: (ctx: Context) => hear('ordered', ctx.params) };
  broker.createService({ name: role, actions, events: { ordered } });
  await broker.start();

  return {
    waitFor: (services: string[]) => broker.waitForServices(services, 0, 20),
    /** How many brokers with a service this one knows. */
    count: (service: string) =>
      broker.registry.getServiceList({ onlyAvailable: true }).filter(({ name }) => name === service)
        .length,
    async call(action: string, params: unknown, timeout = 0) {
      try {
        return await broker.call(action, params, { timeout, ...(timeout ? { retries: 0 } : {}) });
      } catch (error) {
        const { name, code, type } = error as Errors.MoleculerError;
        return { name, code, type };
      }
    },
    /** Sends chunks as a stream. @returns the bytes that come back */
    async stream(action: string, chunks: Uint8Array[]) {
      const stream = Readable.from(
        chunks.map((chunk) => Buffer.from(chunk)),
        { objectMode: false },
      );
      return (await buffer((await send(action, stream)) as Readable)).toString('hex');
    },
    /** Uploads one buffer, which Moleculer splits into chunks and sends all at once. */
    upload: (action: string, bytes: number) =>
      send(action, Readable.from([Buffer.alloc(bytes, 200)], { objectMode: false })),
    /** Begins an upload that lasts until `endUpload()`. The broker's retry policy applies. */
    beginUpload(action: string) {
      send(action, upload).then(
        () => hear('uploaded', 'saved'),
        (error: unknown) => hear('uploaded', (error as Error).name),
      );
    },
    endUpload: () => void upload.end('the rest'),
    /** Opens two response streams. Only the second has a reader that takes errors. */
    async beginDownloads(action: string) {
      (await broker.call<Readable>(action)).pipe(new PassThrough());
      buffer(await broker.call<Readable>(action)).catch((error: unknown) =>
        hear('downloaded', (error as Error).name),
      );
    },
    emit: (params: unknown) => broker.emit('ordered', params),
    broadcast: (params: unknown) => broker.broadcast('ordered', params),
    addService: (name: string) => void broker.createService({ name, actions }),
    /** Starts another broker in this process, and calls this one from it at once. */
    async visit(namespace: string) {
      const visitor = open(namespace);
      await visitor.start();
      if (namespace === '') await visitor.waitForServices(role, 0, 20);
      const answer = visitor.call(`${role}.echo`, 'hello', { retries: 0 });
      return answer.catch((error: unknown) => (error as Error).name).finally(() => visitor.stop());
    },
    /** Starts another broker with a service. @returns whether this one knows the service once it has been called from there */
    async knowsNewcomer() {
      const newcomer = open();
      newcomer.createService({ name: 'newcomer', actions });
      await newcomer.start();
      await newcomer.waitForServices(role, 0, 20);
      for (const params of [1, 2]) await newcomer.call(`${role}.echo`, params);
      const isKnown = broker.registry.getServiceList({}).some(({ name }) => name === 'newcomer');
      await newcomer.stop();
      return isKnown;
    },
    close: () => broker.stop(),
  };
}
